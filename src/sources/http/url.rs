//! Owns the parts of a URL that the client needs, and the form in which it may be shown.

pub(super) fn names_a_user(url: &str) -> bool {
    reqwest::Url::parse(url).is_ok_and(|url| !url.username().is_empty())
}

/// The prefix of error messages.
pub(super) fn subject(url: &str) -> String {
    format!("GET {}", presentable(url))
}

/// The part before the path.
pub(super) fn origin(url: &str) -> &str {
    let path = url
        .match_indices('/')
        .nth(2)
        .map_or(url.len(), |(place, _)| place);
    url.split_at(path).0
}

/// The URL for display: without its password, and without its query, which only lists columns.
pub(super) fn presentable(url: &str) -> String {
    match reqwest::Url::parse(url) {
        Ok(mut parsed) => {
            // It fails only for a URL without a host, which has no password either.
            let _removed = parsed.set_password(None);
            parsed.set_query(None);
            parsed.to_string()
        }
        Err(error) => format!("an invalid URL ({error})"),
    }
}
