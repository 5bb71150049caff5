//! The one rule for empty values of runbook arguments, on the command line, in forms and in actions. An unset
//! shell variable gives one, and taking it as "not given" would drop a file, a filter or a limit.

use super::{Arg, Fault, Takes};
use crate::action::Action;

impl Arg {
    /// Validates a value that was given for it.
    pub fn check(&self, text: &str) -> Result<(), String> {
        self.check_blank(text)?;
        self.takes.check(text)
    }

    pub(crate) fn check_blank(&self, text: &str) -> Result<(), String> {
        let is_meant = match self.takes {
            _ if !text.trim().is_empty() => true,
            // A policy always has a pattern, and an empty one matches every name.
            Takes::Pattern => text.is_empty() && (self.is_needed() || self.default.is_some()),
            // Blanks are a valid name to RabbitMQ, and the check of a name accepts only those.
            Takes::Text(check) => check("").is_err() && check(text).is_ok(),
            Takes::Node | Takes::Number(..) | Takes::OneOf(_) | Takes::Flag { .. } => false,
        };
        let name = if self.is_positional() {
            self.value.to_owned()
        } else {
            format!("--{}", self.key)
        };
        match (is_meant, self.is_needed()) {
            (true, _) => Ok(()),
            (false, true) if self.key == "exchange" => Err(format!(
                "{name} is empty; give its name, or amq.default for the default exchange"
            )),
            (false, true) => Err(format!("{name} is empty; give it a value")),
            (false, false) => Err(format!("{name} is empty; give it a value, or leave it out")),
        }
    }
}

impl Action {
    /// The first argument that is empty where that has no meaning.
    pub(crate) fn blank_argument(&self) -> Option<Fault> {
        let fields = self.fields();
        self.spec().args.iter().find_map(|arg| {
            let mut values = arg.values(&fields);
            values.extend_from_slice(self.withheld_values(arg.key));
            let words = values.iter().find_map(|it| arg.check_blank(it).err())?;
            Some(Fault::new(arg.key, &words))
        })
    }

    /// The values of an argument that may be secret, and that the action's JSON therefore lacks.
    fn withheld_values(&self, key: &str) -> &[String] {
        match (self, key) {
            (Self::Publish(args), "body") => args.body.0.as_slice(),
            (Self::Publish(args), "header") => &args.header.0,
            (Self::Publish(args), "property") => &args.property.0,
            (_, "password") => self
                .password()
                .map_or(&[], |password| password.typed.0.as_slice()),
            _ => &[],
        }
    }
}
