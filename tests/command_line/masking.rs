//! The one place that masks secrets in text.

use rmqtop_model::Masker;
use rmqtop_model::text::secrets::{mask, mask_argument};
use rstest::rstest;

#[rstest]
#[case("amqps://ops:p@ss@mq/v?password=x failed", "amqps://mq/v failed")]
#[case(
    r#"{{amqp_params_network,<<"u">>,<<"a}\"b">>,[#{a => <0.1.0>}]},timeout}"#,
    "{{amqp_params_network,…},timeout}"
)]
#[case(
    "{amqp_params_direct,\n  <<\"u\">>,\n  {plaintext,<<112,\n  119>>}},gone",
    "{amqp_params_direct,…\n  …\n  …\n  …},gone"
)]
#[case(
    "{amqp_params_network,<<\"u\">>,<<\"cut\nnext entry",
    "{amqp_params_network,…\nnext entry"
)]
#[case("[{password,\n   \"x\"},{depth,2}]", "[{password,\n   …},{depth,2}]")]
#[case("#{password => <<\"x\">>,a => 1}", "#{password => …,a => 1}")]
#[case(r#"{<<"PASSWORD">>,longstr,<<"x">>}"#, r#"{<<"PASSWORD">>,longstr,…}"#)]
#[case(r#"<<"PLAIN">>,<<0,117,0,120>>,en"#, r#"<<"PLAIN">>,…,en"#)]
#[case(r#"{"user":"u","password": "x y"}"#, r#"{"user":"u","password": …}"#)]
#[case("{'client_secret': 'x'}", "{'client_secret': …}")]
#[case("default_pass = x,y next", "default_pass = … next")]
#[case("Authorization: Basic eDp5", "Authorization: Basic …")]
#[case("tool --password x -v", "tool --password … -v")]
#[case("cookie hash    : eDp5eA==", "cookie hash    : …")]
#[case("refused eyJhbGciOiJSUzI1NiJ9.e30.c2ln today", "refused … today")]
fn secrets_are_masked_and_the_rest_stays(#[case] text: &str, #[case] expected: &str) {
    assert_eq!(mask(text), expected);
    assert_eq!(mask(expected), expected, "masking twice changes nothing");
}

#[rstest]
#[case("Successfully changed password for user 'app'")]
#[case(" rabbit_password:hash/2 line 25")]
#[case("wrong password, closing")]
#[case("queue 'token': timeout")]
#[case("no response from http://mq:15672/api")]
fn prose_is_left_alone(#[case] text: &str) {
    assert_eq!(mask(text), text);
}

#[test]
fn a_stream_may_begin_inside_a_record() {
    let mut masker = Masker::default();
    assert_eq!(masker.mask(r#"    <<"x">>,<<"/">>,"mq","#), "…");
    assert_eq!(masker.mask("started"), "started");
}

#[rstest]
#[case("--url=http://me:a b://@c@mq:1", "--url=http://me:***@mq:1")]
#[case("me:x@mq", "me:***@mq")]
#[case("http://me@mq:1", "http://me@mq:1")]
#[case("rabbit@mq", "rabbit@mq")]
fn an_argument_keeps_all_but_its_password(#[case] text: &str, #[case] expected: &str) {
    assert_eq!(mask_argument(text), expected);
}
