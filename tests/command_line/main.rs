//! Starts the program as a user would: its usage errors, its logins, given logs, and following a run.

#[cfg(test)]
mod follow;
#[cfg(test)]
mod given_logs;
#[cfg(test)]
mod listener;
#[cfg(test)]
mod masking;
#[cfg(test)]
mod passwords;
#[cfg(test)]
mod url;
#[cfg(test)]
mod usage;
