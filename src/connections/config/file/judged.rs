//! Owns the list of accepted findings and their expiry dates. Works only on the text of the file.

use super::FileFault;
use rmqtop_model::Accepted;
use serde::Deserialize;
use toml::Spanned;
use toml::value::Datetime;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawAccepted {
    id: Spanned<String>,
    subject: Option<String>,
    reason: Spanned<String>,
    until: Option<Spanned<Datetime>>,
}

impl RawAccepted {
    pub(super) fn validate(self) -> Result<Accepted, FileFault> {
        if self.reason.get_ref().trim().is_empty() {
            return Err(FileFault {
                at: self.reason.span().start,
                message: format!(
                    "accepted finding {}: say in `reason` why it is accepted",
                    self.id.get_ref().escape_debug()
                ),
            });
        }
        let date = |until: Spanned<Datetime>| {
            let word = until.get_ref().to_string();
            word.parse().map_err(|_error| FileFault {
                at: until.span().start,
                message: format!("until is `{word}`; expected a day such as 2027-03-01"),
            })
        };
        Ok(Accepted {
            until: self.until.map(date).transpose()?,
            id: self.id.into_inner(),
            subject: self.subject,
            reason: self.reason.into_inner(),
        })
    }
}
