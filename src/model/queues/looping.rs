//! Recognises a queue that delivers the same messages again and again.

/// The share of redeliveries that counts as nearly all.
const NEARLY_ALL: f64 = 0.9;

/// Whether these rates show nearly only redeliveries and no acknowledgement; `false` if one is
/// unknown.
pub fn only_redelivers(
    delivered: Option<f64>,
    redelivered: Option<f64>,
    acknowledged: Option<f64>,
) -> bool {
    let rates = delivered.zip(redelivered);
    acknowledged == Some(0.0)
        && rates.is_some_and(|(all, again)| all > 0.0 && again >= all * NEARLY_ALL)
}

#[cfg(test)]
mod tests {
    use super::only_redelivers;
    use rstest::rstest;

    #[rstest]
    #[case(Some(100.0), Some(95.0), Some(0.0), true)]
    #[case::half_are_new(Some(100.0), Some(50.0), Some(0.0), false)]
    #[case::some_succeed(Some(100.0), Some(95.0), Some(0.2), false)]
    #[case::idle(Some(0.0), Some(0.0), Some(0.0), false)]
    #[case::acknowledgements_unknown(Some(100.0), Some(100.0), None, false)]
    fn all_three_rates_decide(
        #[case] delivered: Option<f64>,
        #[case] redelivered: Option<f64>,
        #[case] acknowledged: Option<f64>,
        #[case] expected: bool,
    ) {
        assert_eq!(
            only_redelivers(delivered, redelivered, acknowledged),
            expected
        );
    }
}
