// SPDX-License-Identifier: Apache-2.0
// Every provider is a stand-in on loopback. AWS's own addresses are only compared as strings.
#include <doctest/doctest.h>

#include "../../skip.hpp"
#include "../support/child.hpp"
#include "../support/scripted_http.hpp"
#include "aws_environment.hpp"

#include <extras/backend_of.hpp>
#include <extras/s3/detail/s3_settings.hpp>
#include <extras/s3/s3.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <map>
#include <stdexcept>
#include <string>
#include <thread>

namespace s3_credentials_test {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using doctest::Contains;
using extras_test::aws_environment;
using extras_test::scripted_http;
using namespace std::chrono_literals;

namespace {

bool has(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}

/// A port on loopback that is ours, and refuses connections.
class closed_port {
public:
    closed_port() {
        at_.sin_family = AF_INET;
        at_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t size = sizeof at_;
        REQUIRE(::bind(socket_, reinterpret_cast<const sockaddr*>(&at_), size) == 0);
        ::getsockname(socket_, reinterpret_cast<sockaddr*>(&at_), &size);
    }
    closed_port(const closed_port&) = delete;
    closed_port& operator=(const closed_port&) = delete;
    ~closed_port() { ::close(socket_); }

    std::string url() const { return "http://127.0.0.1:" + std::to_string(ntohs(at_.sin_port)); }

private:
    int socket_ = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in at_{};
};

/// An empty bucket, STS, a container's agent and instance metadata. Their keys are numbered.
struct cloud {
    std::atomic<int> issued = 0, status = 200, seconds = 3600, rejections = 0;
    std::atomic<int> refusals = 0; ///< so many requests for a role get a 400 with this code
    std::atomic<const char*> refusal = "";
    scripted_http roles{[this](const std::string& asked) { return answer(asked); }};
    scripted_http bucket{[this](const std::string&) {
        return rejections-- > 0 ? scripted_http::reply(400, "<Code>ExpiredToken</Code>")
                                : scripted_http::reply(404, "<Code>NoSuchKey</Code>");
    }};
    aws_environment aws{roles.url()};

    cloud() {
        set("AWS_ENDPOINT_URL", bucket.url());
        set("AWS_CONTAINER_CREDENTIALS_FULL_URI", roles.url() + "/container");
    }
    static void set(const char* name, const std::string& to) { aws_environment::set({{name, to}}); }

    std::string answer(const std::string& asked) {
        const auto reply = scripted_http::reply;
        if (status != 200) return reply(status, "a-secret");
        if (refusals-- > 0) return reply(400, "<Code>" + std::string(refusal) + "</Code>");
        const bool is_instance = has(asked, " /latest/");
        if (asked.starts_with("PUT /latest/api/token ") && has(asked, "token-ttl-seconds: "))
            return reply(200, "session");
        if (is_instance && !has(asked, "X-aws-ec2-metadata-token: session\r"))
            return reply(401, "");
        if (has(asked, " /latest/meta-data/iam/security-credentials/ ")) return reply(200, "web\n");
        if (is_instance && !has(asked, "/security-credentials/web ")) return reply(404, "");
        const std::time_t end = std::time(nullptr) + seconds;
        std::tm parts{};
        std::array<char, 32> until{};
        std::strftime(until.data(), until.size(), "%FT%TZ", ::gmtime_r(&end, &parts));
        const std::string number = std::to_string(++issued);
        if (asked.starts_with("POST /sts "))
            return reply(200, "<AccessKeyId>sts" + number + "</AccessKeyId>" +
                                  "<SecretAccessKey>s</SecretAccessKey><Expiration>" +
                                  until.data() + "</Expiration><SessionToken>t/=</SessionToken>");
        return reply(200, R"({"AccessKeyId" : ")" +
                              ((is_instance ? "instance" : "container") + number) +
                              R"(", "SecretAccessKey":"s", "Token":"t\/\u003d", "Expiration":")" +
                              until.data() + "\"}");
    }
    /// The access key that signs a read, or why there is none.
    std::string signer(storage::key_value& db) const {
        try {
            if (const auto got = db.get("a", {60s}); !got.ok()) return "unavailable: " + got.reason;
        } catch (const storage::store_error& error) {
            return error.what();
        }
        const std::string head = bucket.requests().back();
        const std::size_t at = head.find("Credential=") + 11;
        return head.substr(at, head.find('/', at) - at);
    }
    void set_web_identity() const {
        set("AWS_WEB_IDENTITY_TOKEN_FILE", aws.file("token", "t"));
        set("AWS_ROLE_ARN", "r");
    }
    static void set_keys() {
        set("AWS_ACCESS_KEY_ID", "variable");
        set("AWS_SECRET_ACCESS_KEY", "s");
    }
    /// Why a read of s3://bucket fails; empty if it succeeds.
    static std::string problem_of_url() {
        return extras::detail::store_at<extras::s3>("s3://bucket")->get("a", {60s}).reason;
    }
    std::string signer_of_url() const {
        return signer(*extras::detail::store_at<extras::s3>("s3://bucket"));
    }
};

} // namespace

TEST_CASE_FIXTURE(cloud, "s3: credentials come from the first provider that is named") {
    aws.file("credentials", "[default]\naws_access_key_id=plain\naws_secret_access_key=s\n"
                            "[prod]\naws_access_key_id=prod\naws_secret_access_key=s\n");
    set("AWS_CONTAINER_CREDENTIALS_FULL_URI", "");
    CHECK(has(signer_of_url(), "no credentials"));
    CHECK(roles.requests().empty());
    set("AWS_EC2_METADATA_DISABLED", "");
    REQUIRE(signer_of_url() == "instance1");

    set("AWS_CONTAINER_CREDENTIALS_FULL_URI", roles.url() + "/container");
    set("AWS_CONTAINER_AUTHORIZATION_TOKEN", "Basic one");
    CHECK(signer_of_url() == "container2");
    CHECK(has(roles.requests().back(), "Authorization: Basic one\r"));
    CHECK(has(bucket.requests().back(), "x-amz-security-token: t/=\r"));
    set("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", aws.file("pod", "two\n"));
    CHECK(signer_of_url() == "container3");
    CHECK(has(roles.requests().back(), "Authorization: two\r"));
    aws.file("pod", "two\r\nHost: x");
    CHECK(has(signer_of_url(), "line break"));

    set("AWS_PROFILE", "prod");
    CHECK(signer_of_url() == "prod");
    set("AWS_WEB_IDENTITY_TOKEN_FILE", aws.file("token", "a+b\n"));
    CHECK(has(signer_of_url(), "AWS_ROLE_ARN"));
    set("AWS_ROLE_ARN", "arn:role/r");
    CHECK(signer_of_url() == "sts4");
    CHECK(roles.requests().back().ends_with(
        "&RoleArn=arn%3Arole%2Fr&RoleSessionName=joinery&WebIdentityToken=a%2Bb"));
    CHECK(has(bucket.requests().back(), "x-amz-security-token: t/=\r"));
    set("AWS_ACCESS_KEY_ID", "variable");
    set("AWS_SECRET_ACCESS_KEY", "s");
    CHECK(signer_of_url() == "variable");
    const auto hook = [] { return extras::s3_credentials{"hook", "s"}; };
    extras::s3 db(bucket.url(), {.credentials_provider = hook});
    CHECK(signer(db) == "hook");
}

TEST_CASE_FIXTURE(cloud, "s3: a URL takes its profile, region and endpoint from AWS's variables") {
    set("AWS_SHARED_CREDENTIALS_FILE",
        aws.file("keys", "[default]\naws_access_key_id=plain\naws_secret_access_key=s\n"
                         "[prod]\naws_access_key_id=prod\naws_secret_access_key=s\n"));
    aws.file("config", "[profile prod]\nregion = one\n[profile chained]\nrole_arn = r\n"
                       "[profile web]\nrole_arn = r\nweb_identity_token_file = " +
                           aws.file("a token", "t"));
    CHECK(signer_of_url() == "plain");
    set("AWS_PROFILE", "prod");
    CHECK(signer_of_url() == "prod");
    CHECK(has(bucket.requests().back(), "/one/s3/"));
    set("AWS_DEFAULT_REGION", "two");
    set("AWS_ENDPOINT_URL_S3", bucket.url() + "/own");
    signer_of_url();
    CHECK(has(bucket.requests().back(), "/two/s3/"));
    CHECK(has(bucket.requests().back(), "GET /own/bucket/"));
    set("AWS_PROFILE", "typo");
    CHECK(has(signer_of_url(), "the profile typo"));
    set("AWS_PROFILE", "chained");
    CHECK(has(signer_of_url(), "has role_arn"));
    set("AWS_PROFILE", "web");
    CHECK(signer_of_url() == "sts1");
}

TEST_CASE_FIXTURE(cloud, "s3: the keys of a profile come before its process and its SSO") {
    set("AWS_SHARED_CREDENTIALS_FILE",
        aws.file("keys", "[default]\naws_access_key_id=plain\naws_secret_access_key=s\n"));
    aws.file("config", "[default]\ncredential_process = p\nsso_role_name = r\n");
    CHECK(signer_of_url() == "plain");
    aws.file("config", "[default]\nrole_arn = r\n");
    CHECK(has(signer_of_url(), "has role_arn"));
}

TEST_CASE_FIXTURE(cloud, "s3: a role's credentials are cached, and renewed before they expire") {
    extras::s3 lasting(bucket.url()), brief(bucket.url()), cut_off(bucket.url());
    CHECK(signer(lasting) == "container1");
    seconds = 280;
    CHECK(signer(brief) == "container2");
    CHECK(signer(cut_off) == "container3");
    std::this_thread::sleep_for(1s); // the least time between two renewals
    CHECK(signer(lasting) == "container1");
    CHECK(signer(brief) == "container4");
    rejections = 1;
    CHECK(signer(lasting) == "container5");

    status = 500;
    CHECK(signer(cut_off) == "container3");
    extras::s3 late(bucket.url(), {.attempts = 2});
    CHECK(signer(late) == "unavailable: s3: the container's provider: HTTP 500 ");
    status = 403;
    CHECK(signer(late) == "s3: the container's provider: HTTP 403 ");
}

TEST_CASE_FIXTURE(cloud, "s3: the program's profile wins over the variables, unlike AWS_PROFILE") {
    aws.file("credentials", "[backups]\naws_access_key_id=backups\naws_secret_access_key=s\n"
                            "[prod]\naws_access_key_id=prod\naws_secret_access_key=s\n");
    aws.file("config", "[profile bare]\nregion = one\n[profile web]\nrole_arn = own\n"
                       "web_identity_token_file = " +
                           aws.file("own token", "t"));
    const auto signer_with = [&](const char* profile) {
        extras::s3 db(bucket.url(), {.profile = profile});
        return signer(db);
    };
    set("AWS_PROFILE", "prod");
    set_web_identity();
    CHECK(signer_with("default") == "sts1");
    CHECK(signer_with("backups") == "backups");
    set_keys();
    CHECK(signer_with("default") == "variable");
    CHECK(signer_with("") == "variable");
    CHECK(signer_with("backups") == "backups");
    CHECK(signer_with("web") == "sts2");
    CHECK(has(roles.requests().back(), "&RoleArn=own&"));
    CHECK(signer_with("typo") == "s3: no usable credentials from the profile typo");
    CHECK(signer_with("bare") == "container3");
    set("AWS_CONTAINER_CREDENTIALS_FULL_URI", "");
    CHECK(signer_with("bare") == "s3: no usable credentials from the profile bare");
}

TEST_CASE_FIXTURE(cloud, "s3: STS is asked again after a transient answer, but not a refusal") {
    set_web_identity();
    for (const char* code : {"InvalidIdentityToken", "IDPCommunicationError", "Throttling",
                             "ThrottlingException", "RequestLimitExceeded"}) {
        refusal = code;
        refusals = 2;
        CHECK(signer_of_url().starts_with("sts"));
        refusals = 2;
        extras::s3 db(bucket.url(), {.attempts = 2});
        CHECK(signer(db) == "unavailable: s3: STS: HTTP 400 " + std::string(code));
    }
    for (const char* code : {"ExpiredTokenException", "IDPRejectedClaim", "ValidationError"}) {
        refusal = code;
        refusals = 1;
        CHECK(signer_of_url() == "s3: STS: HTTP 400 " + std::string(code));
    }
}

TEST_CASE_FIXTURE(cloud, "s3: a variable allows TLS 1.2 for a URL, and the error names it") {
    if (!joinery_test::has_program("/usr/bin/openssl")) return;
    const extras_test::scratch place;
    const std::filesystem::path& folder = place.path();
    extras_test::child maker({"/usr/bin/openssl", "req", "-x509", "-newkey", "ed25519", "-nodes",
                              "-subj", "/O=test", "-addext", "subjectAltName=IP:127.0.0.1",
                              "-keyout", "key", "-out", "cert"},
                             folder / "made");
    REQUIRE(maker.wait() == 0);
    std::filesystem::create_directories(folder / "bucket/joinery");
    extras_test::write_file(folder / "bucket/joinery/a%21",
                            scripted_http::reply(404, "<Code>NoSuchKey</Code>"));
    const extras_test::child server({"/usr/bin/openssl", "s_server", "-HTTP", "-tls1_2", "-cert",
                                     "cert", "-key", "key", "-accept", "127.0.0.1:0"},
                                    folder / "log");
    const std::string url = "https://" + server.line_behind("ACCEPT ");
    set("AWS_ENDPOINT_URL_S3", url);
    set("AWS_CA_BUNDLE", (folder / "cert").string());
    CHECK(has(problem_of_url(), "JOINERY_S3_ALLOW_TLS_1_2=true"));
    set("JOINERY_S3_ALLOW_TLS_1_2", "true");
    CHECK(problem_of_url() == "");
    set("JOINERY_S3_ALLOW_TLS_1_2", "yes please");
    CHECK_THROWS_WITH_AS(problem_of_url(), Contains("true or false"), std::invalid_argument);

    set("JOINERY_S3_ALLOW_TLS_1_2", "false");
    set("AWS_ENDPOINT_URL_STS", url);
    set_web_identity();
    const std::string problem = problem_of_url();
    CHECK(problem.starts_with("s3: STS: "));
    CHECK(has(problem, "JOINERY_S3_ALLOW_TLS_1_2=true"));
}

TEST_CASE_FIXTURE(cloud, "s3: a variable sets the proxy of a URL, for the bucket and STS alone") {
    const scripted_http proxy([&](const std::string& asked) {
        if (asked.starts_with("CONNECT ")) return scripted_http::reply(403, "");
        return asked.starts_with("POST ") ? answer("POST /sts ")
                                          : scripted_http::reply(404, "<Code>NoSuchKey</Code>");
    });
    set("HTTPS_PROXY", proxy.url());
    set("http_proxy", proxy.url());
    CHECK(problem_of_url() == "");
    CHECK(proxy.requests().empty());

    set("JOINERY_S3_PROXY", proxy.url());
    CHECK(problem_of_url() == "");
    REQUIRE(proxy.requests().size() == 1); // the container's provider is asked directly
    CHECK(proxy.requests()[0].starts_with("GET " + bucket.url() + "/bucket/"));
    set_web_identity();
    CHECK(problem_of_url() == "");
    CHECK(proxy.requests().at(1).starts_with("POST " + roles.url() + "/sts "));
    set("NO_PROXY", "127.0.0.1");
    CHECK(problem_of_url() == "");
    CHECK(proxy.requests().size() == 3);

    set("NO_PROXY", "");
    set_keys();
    const std::string address = bucket.url().substr(7);
    set("AWS_ENDPOINT_URL_S3", "https://" + address);
    CHECK(has(problem_of_url(), "403"));
    CHECK(proxy.requests().back().starts_with("CONNECT " + address + ' '));
    set("JOINERY_S3_PROXY", "http://anna:hunter2@127.0.0.1:port");
    CHECK(signer_of_url() == "s3: the proxy is no URL such as http://proxy:3128");
}

TEST_CASE_FIXTURE(cloud, "s3: a failure to connect says that HTTPS_PROXY is ignored") {
    const closed_port port;
    const std::string closed = port.url();
    const auto problem = [&] { return extras::s3(closed, {.attempts = 1}).get("a", {60s}).reason; };
    CHECK_FALSE(has(problem(), "PROXY"));
    set("HTTPS_PROXY", roles.url());
    CHECK(has(problem(), "JOINERY_S3_PROXY"));
    set("AWS_CONTAINER_CREDENTIALS_FULL_URI", closed);
    CHECK_FALSE(has(problem(), "PROXY"));
    set("AWS_ENDPOINT_URL_STS", closed);
    set_web_identity();
    CHECK(has(problem(), "JOINERY_S3_PROXY"));
}

TEST_CASE("s3: a provider has AWS's address only if it is named") {
    // These variables are not in the environment, and `settings` sends nothing.
    const auto url_of = [](std::map<std::string, std::string> all,
                           const extras::s3_options& with = {}) {
        const auto read = [&](const char* name) { return all[name].c_str(); };
        return extras::detail::s3::settings(with, read).first_provider().url;
    };
    CHECK_THROWS_WITH(url_of({}), Contains("no credentials"));
    CHECK(url_of({}, {.instance_metadata = true}) == "http://169.254.169.254");
    CHECK(url_of({{"AWS_WEB_IDENTITY_TOKEN_FILE", "f"}}, {.region = "eu-west-1"}) ==
          "https://sts.eu-west-1.amazonaws.com");
    const char* const relative = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
    const char* const full = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
    CHECK(url_of({{relative, "/v2/a"}}) == "http://169.254.170.2/v2/a");
    CHECK_THROWS_WITH(url_of({{relative, ".invalid/"}}), Contains("needs https"));
    for (const char* url : {"http://169.254.170.23/v1", "http://[::1]:80", "https://a.invalid"})
        CHECK(url_of({{full, url}}) == url);
    for (const char* url : {"http://127.0.0.1.invalid", "http://localhost:1@a.invalid", "file:/a"})
        CHECK_THROWS_WITH(url_of({{full, url}}), Contains("needs https"));
}

} // namespace s3_credentials_test
