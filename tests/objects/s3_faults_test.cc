// The S3 client against servers that fail or lie.
#include <fstream>
#include <future>

#include "client/backup/objects/s3/s3_store.h"
#include "kv/base/interrupt.h"
#include "tests/net/certificates.h"
#include "tests/objects/failing_calls.h"
#include "tests/objects/mock_server.h"
#include "tests/objects/support.h"
#include "tests/store/temp_dir.h"
#include "tests/support/reserved_port.h"

namespace decree::objects {
namespace {

constexpr char kAccessKey[] = "AKIDOFTHETEST0000001";
constexpr char kSecretKey[] = "secret/of+the/test/0123456789abcdefghijk";
constexpr char kToken[] = "token/of+the/test/ABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr std::size_t kLargeBytes = std::size_t{32} << 20;  // more than socket buffers hold

std::string ErrorXml(const std::string& code, const std::string& more = "") {
  return "<Error><Code>" + code + "</Code>" + more + "</Error>";
}

std::string ListXml(std::initializer_list<const char*> keys, const std::string& token = "") {
  std::string xml = token.empty() ? "<IsTruncated>false</IsTruncated>"
                                  : "<IsTruncated>true</IsTruncated><NextContinuationToken>" +
                                        token + "</NextContinuationToken>";
  for (const char* const key : keys) {
    xml.append("<Contents><Key>").append(key).append("</Key><Size>1</Size>");
    xml += "<LastModified>2027-01-04T10:00:00Z</LastModified></Contents>";
  }
  return "<ListBucketResult>" + xml + "</ListBucketResult>";
}

std::string RangeResponse(const std::string& range, std::string_view body) {
  return Response(206, body, "Content-Range: bytes " + range + "\r\n");
}

class S3FaultsTest : public testing::Test {
 protected:
  S3FaultsTest() {
    tuning_.retries.first_backoff = 10us;
    tuning_.retries.brief_window = 1h;
    tuning_.retries.outage_window = 0s;
    tuning_.lookup = [](const std::string&) { return IpAddresses{"127.0.0.1"}; };
  }

  ObjectStore& Open(std::uint16_t port) {
    const AwsVariables none;
    S3Settings settings =
        MakeS3Settings("b", "p",
                       {.endpoint = host_ + ":" + std::to_string(port), .addressing = addressing_})
            .value();
    settings.credentials = sources_;
    settings.ca_file = ca_file_;
    const S3Context context{std::make_shared<CredentialProvider>(settings),
                            [this](const Error& error) { outages_.push_back(error.detail()); }};
    store_ = OpenS3Store(settings, context, tuning_).value();
    return *store_;
  }

  ObjectStore& ServeAll(MockServer::Handler handler) {
    server_ = std::make_unique<MockServer>(std::move(handler), tls_);
    return Open(server_->port());
  }

  // The request for the store's time, which precedes a write, gets a good answer.
  ObjectStore& Serve(MockServer::Handler handler) {
    return ServeAll([handler = std::move(handler)](MockPeer& peer) {
      if (!peer.Has("max-keys=1")) return handler(peer);
      peer.Send(Response(200, ListXml({})));
    });
  }

  // Gives the responses in turn, and then repeats the last.
  ObjectStore& Answer(std::vector<std::string> responses, bool close = false) {
    count_ = 0;
    return Serve([this, responses = std::move(responses), close](MockPeer& peer) {
      peer.ReadBody();
      peer.Send(responses[std::min<std::size_t>(count_++, responses.size() - 1)]);
      if (close) peer.Close();
    });
  }

  void UseTls(const std::string& host, const char* certified) {
    const TlsFiles files = authority_.Issue("server", certified);
    tls_ = TlsContext::Load({files.cert, files.key}).value();
    host_ = "https://" + host;
    ca_file_ = files.ca;
  }

  Authority authority_;
  std::shared_ptr<const TlsContext> tls_;
  std::string host_ = "http://127.0.0.1";
  std::string addressing_;
  std::string ca_file_;
  std::vector<std::string> outages_;
  CredentialSources sources_{{kAccessKey, kSecretKey, kToken}};
  S3Tuning tuning_;
  std::atomic<std::size_t> count_{0};
  std::unique_ptr<MockServer> server_;
  std::shared_ptr<ObjectStore> store_;
};

TEST_F(S3FaultsTest, TransientFailuresAreRetriedOnOneConnection) {
  EXPECT_THAT(Answer({Response(500), Response(503, ErrorXml("SlowDown")), Response(429),
                      Response(400, ErrorXml("RequestTimeout")),
                      "HTTP/1.1 100 Continue\r\n\r\n" + Response(200)})
                  .Put("packs/a", "bytes"),
              Succeeds());
  EXPECT_EQ(count_, 5U);
  EXPECT_EQ(server_->connections(), 1);
}

TEST_F(S3FaultsTest, RetriesEnd) {
  EXPECT_THAT(Answer({Response(502, "<html>Bad gateway</html>")}).Get("packs/a", 0, 1),
              FailsWith(Errc::kUnavailable, "cannot read s3://b/p/packs/a: HTTP 502"));
  EXPECT_EQ(count_, 7U);
  const test::ReservedPort closed;
  EXPECT_THAT(Open(closed.number()).List("index/"),
              FailsWith(Errc::kUnavailable, closed.address() + ": Connection refused"));
  tuning_.retries.brief_window = 0s;
  EXPECT_FALSE(Answer({Response(500)}).Get("packs/a", 0, 1));
  EXPECT_EQ(count_, 2U);
}

TEST_F(S3FaultsTest, TheCodesThatAmazonsSdksRetryAreRetriedAtAnyStatus) {
  for (const auto& [status, code] : std::map<int, std::string>{
           {400, "BadDigest"}, {403, "ThrottlingException"}, {409, "PriorRequestNotComplete"}}) {
    EXPECT_THAT(Answer({Response(status, ErrorXml(code)), Response(200)}).Put("a", "x"),
                Succeeds());
  }
}

TEST_F(S3FaultsTest, AnOutageIsOutlastedOnlyAfterAFirstAnswer) {
  tuning_.retries.max_backoff = 100us;
  tuning_.retries.outage_window = 1h;
  std::atomic<int> failures{30};
  ObjectStore& store = ServeAll([&failures](MockPeer& peer) {
    const int left = failures--;
    if (left > 0 && left % 3 == 0) return peer.Close();
    peer.Send(left > 0 ? Response(503) : Response(404, ErrorXml("NoSuchKey")));
  });
  EXPECT_THAT(store.Get("a", 0, 1), FailsWith(Errc::kUnavailable, "cannot read"));
  EXPECT_THAT(outages_, testing::IsEmpty());
  for (const int count : {0, 30}) {
    failures = count;
    EXPECT_THAT(store.Get("a", 0, 1), FailsWith(Errc::kNotFound, "NoSuchKey"));
  }
  EXPECT_THAT(outages_, testing::Contains("cannot read s3://b/p/a: HTTP 503"));
}

TEST_F(S3FaultsTest, AfterAnOutageThatWasTooLongTheNextCallFailsQuickly) {
  tuning_.retries.outage_window = 1h;
  ObjectStore& store = Answer({Response(503, "", "Retry-After: 7200\r\n"), Response(503)});
  EXPECT_THAT(store.Put("a", "x"), FailsWith(Errc::kUnavailable, "503"));
  EXPECT_EQ(count_, 1U);
  EXPECT_THAT(store.Delete("a"), FailsWith(Errc::kUnavailable, "503"));
  EXPECT_EQ(count_, 8U);
}

TEST_F(S3FaultsTest, RetryAfterDelaysTheNextAttempt) {
  ObjectStore& store = Answer({Response(503, "", "Retry-After: 1800\r\n"), Response(200, "x")});
  int checks = 0;
  const StopCondition stop = [&] { return count_ > 0 && ++checks > 10; };
  const StopScope scope(&stop);
  EXPECT_THAT(store.Get("a", 0, 1), FailsWith(Errc::kCancelled, ""));
  EXPECT_EQ(count_, 1U);
}

TEST_F(S3FaultsTest, AStoreThatRefusesPathsIsReachedByHostName) {
  const auto list = [this] {
    return ServeAll([](MockPeer& peer) {
             const bool by_host = peer.Has("GET /?") && peer.Has("\r\nhost: b.store.test:");
             peer.Send(by_host ? Response(200, ListXml({"p/index/a"}))
                               : Response(403, ErrorXml("SecondLevelDomainForbidden")));
           })
        .List("index/");
  };
  host_ = "http://store.test";
  EXPECT_THAT(list(), FailsWith(Errc::kUnauthorized, "add addressing=host"));
  addressing_ = "host";
  EXPECT_THAT(NamesOf(list()), testing::ElementsAre("index/a"));
}

TEST_F(S3FaultsTest, LargeWritesHaveAChecksumOnceTheStoreDemandsIt) {
  const std::string large(1 << 20, 'x');
  std::atomic<bool> locked{false};
  ObjectStore& store = Serve([&](MockPeer& peer) {
    peer.ReadBody();
    ++count_;
    const bool expected = peer.Has("content-md5: ") == locked;
    peer.Send(expected ? Response(200) : Response(400, ErrorXml("InvalidRequest")));
  });
  EXPECT_THAT(store.Put("a", large), Succeeds());
  locked = true;
  EXPECT_THAT(store.Put("b", large), Succeeds());
  EXPECT_THAT(store.Put("c", large), Succeeds());
  EXPECT_EQ(count_, 4U);
  EXPECT_THAT(Answer({Response(403)}).Put("d", large), FailsWith(Errc::kUnauthorized, "403"));
  EXPECT_EQ(count_, 2U);
}

TEST_F(S3FaultsTest, WithoutMd5AWriteHasTheSha256Header) {
  FailingCalls faults;
  faults.lacks_md5 = true;
  ObjectStore& store = Serve([](MockPeer& peer) {
    const bool intact =
        peer.ReadBody() == "abc" && !peer.Has("content-md5") &&
        peer.Has("x-amz-sdk-checksum-algorithm: SHA256\r\n") &&
        peer.Has("x-amz-checksum-sha256: ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0=\r\n");
    peer.Send(Response(intact ? 200 : 400));
  });
  EXPECT_THAT(store.Put("a", "abc"), Succeeds());
}

TEST_F(S3FaultsTest, LastingRefusalsAreExplainedAndNotRetried) {
  struct Case {
    std::string response;
    Errc code;
    const char* part;
  };
  for (const auto& [response, code, part] : std::vector<Case>{
           {Response(404, ErrorXml("NoSuchBucket")), Errc::kUnavailable, "Create the bucket"},
           {Response(404, "<html>Not found</html>"), Errc::kUnavailable, "Check the endpoint"},
           {Response(403, ErrorXml("AccessDenied")), Errc::kUnauthorized, "403 AccessDenied"},
           {Response(400, ErrorXml("ExpiredToken")), Errc::kUnauthorized, "Renew"},
           {Response(403, ErrorXml("RequestTimeTooSkewed")), Errc::kUnavailable, "clocks"},
           {Response(501, ErrorXml("NotImplemented")), Errc::kUnavailable, "NotImplemented"},
           {Response(507), Errc::kNoSpace, "507"},
           {Response(403, ErrorXml("QuotaExceeded")), Errc::kNoSpace, "QuotaExceeded"},
           {Response(500, ErrorXml("XMinioStorageFull")), Errc::kNoSpace, "XMinioStorageFull"},
           {Response(307, "", "Location: /elsewhere\r\n"), Errc::kUnavailable, "not followed"},
           {Response(301, ErrorXml("PermanentRedirect"), "x-amz-bucket-region: eu-west-1\r\n"),
            Errc::kUnavailable, "add region=eu-west-1"},
           {Response(400, ErrorXml("AuthorizationHeaderMalformed", "<Region>eu-west-2</Region>")),
            Errc::kUnavailable, "add region=eu-west-2"}}) {
    ObjectStore& store = Answer({response});
    EXPECT_THAT(store.Put("packs/a", "x"), FailsWith(code, part));
    EXPECT_THAT(store.Get("packs/a", 0, 1), FailsWith(code, part));
    EXPECT_THAT(store.List("packs/"), FailsWith(code, part));
    EXPECT_THAT(store.Delete("packs/a"), FailsWith(code, part));
    EXPECT_EQ(count_, 4U) << part;
  }
}

TEST_F(S3FaultsTest, OnlyAReadCanMissAnObject) {
  ObjectStore& store = Answer({Response(404, ErrorXml("NoSuchKey"))});
  EXPECT_THAT(store.Get("packs/a", 0, 1), FailsWith(Errc::kNotFound, "packs/a"));
  EXPECT_THAT(store.Delete("packs/a"), Succeeds());
  EXPECT_THAT(store.List("packs/"), FailsWith(Errc::kUnavailable, "NoSuchKey"));
  EXPECT_THAT(store.Put("packs/a", "x"), FailsWith(Errc::kUnavailable, "NoSuchKey"));
}

TEST_F(S3FaultsTest, ErrorsAreShortAndPrintableAndHoldNoSecret) {
  const std::string message = std::string(kAccessKey) + "\n\x1b" + kSecretKey + " " +
                              std::string(kToken).substr(3, 20) + " secret%2Fof%2Bthe " +
                              std::string(10'000, 'x');
  const std::string xml = ErrorXml(kToken, "<Message>" + message + "</Message><Other>no</Other>");
  const std::string detail = Answer({Response(403, xml)}).Get("a", 0, 1).error().detail();
  EXPECT_THAT(detail, testing::MatchesRegex(
                          R"(cannot read s3://b/p/a: HTTP 403 \*+: \*+  \*+ \*+ \*+ x{1,200})"));
}

TEST_F(S3FaultsTest, AnExpiredTokenIsReplacedFromTheFile) {
  const store::TempDir dir;
  const auto write = [file = dir.Sub("credentials")](const char* token) {
    std::ofstream(file) << "[p]\naws_access_key_id=a\naws_secret_access_key=s\naws_session_token="
                        << token;
  };
  write("old");
  sources_ = {.file = dir.Sub("credentials"), .profile = "p"};
  ObjectStore& store = Serve([](MockPeer& peer) {
    const bool valid = peer.Has("x-amz-security-token: new") && peer.Has(";x-amz-security-token,");
    peer.Send(valid ? RangeResponse("0-0/1", "x") : Response(400, ErrorXml("ExpiredToken")));
  });
  write("new");
  EXPECT_EQ(store.Get("a", 0, 1).value(), "x");
  EXPECT_EQ(server_->requests(), 2);
}

TEST_F(S3FaultsTest, ValidAnswersToARangeAreTaken) {
  EXPECT_EQ(Answer({RangeResponse("2-5/9", "2345")}).Get("a", 2, 4).value(), "2345");
  EXPECT_EQ(Answer({RangeResponse("2-5/*", "2345")}).Get("a", 2, 4).value(), "2345");
  EXPECT_EQ(Answer({RangeResponse("2-3/4", "23")}).Get("a", 2, SIZE_MAX).value(), "23");
  EXPECT_EQ(Answer({RangeResponse("2-2/4", "2")}).Get("a", 2, 0).value(), "");
  EXPECT_EQ(Answer({Response(416, ErrorXml("InvalidRange"))}).Get("a", 2, 4).value(), "");
  EXPECT_EQ(Answer({Response(200, "012")}).Get("a", 0, 4).value(), "012");
  EXPECT_EQ(Answer({"HTTP/1.1 206 \r\nContent-Range: bytes 2-5/9\r\nTransfer-Encoding: chunked\r\n"
                    "\r\n1\r\n2\r\n3\r\n345\r\n0\r\n\r\n"})
                .Get("a", 2, 4)
                .value(),
            "2345");
}

TEST_F(S3FaultsTest, WrongAnswersToARangeAreRefused) {
  const std::string good = RangeResponse("2-5/9", "2345");
  const std::string cut = good.substr(0, good.size() - 1);
  for (const auto& [response, part] : std::vector<std::pair<std::string, const char*>>{
           {Response(200, "0123"), "ignores the Range"},
           {Response(206, "2345"), "another range"},
           {RangeResponse("1-4/9", "1234"), "another range"},
           {RangeResponse("2-4/9", "234"), "another range"},
           {RangeResponse("2-4/*", "234"), "another range"},
           {RangeResponse("2-5/9", "234"), "length"},
           {RangeResponse("2-5/9", "23456"), "length"},
           {"HTTP/1.1 206 \r\nContent-Range: bytes 2-5/9\r\n\r\n234", "length"},
           {"HTTP/1.1 206 \r\nContent-Length: 99999999999\r\n\r\n2345", "longer than expected"},
           {"HTTP/1.1 206 \r\nTransfer-Encoding: chunked\r\n\r\nffffffffff\r\n", "longer than"},
           {"HTTP/1.1 206 \r\nTransfer-Encoding: chunked\r\n\r\n1\r\n2\r\n", "closed before"},
           {cut, "closed before"},
           {"SSH-2.0-OpenSSH\r\n\r\n", "invalid HTTP"}}) {
    EXPECT_THAT(Answer({response}, /*close=*/true).Get("a", 2, 4),
                FailsWith(Errc::kUnavailable, part));
  }
  EXPECT_FALSE(Answer({Response(200, "01234")}).Get("a", 0, 4));
  EXPECT_FALSE(Answer({"HTTP/1.1 200 \r\n\r\n012"}, /*close=*/true).Get("a", 0, 4));
  EXPECT_EQ(Answer({cut, good}, /*close=*/true).Get("a", 2, 4).value(), "2345");
}

TEST_F(S3FaultsTest, AListGoesOnAfterAnEmptyPage) {
  ObjectStore& store = Serve([](MockPeer& peer) {
    peer.Send(Response(200, peer.Has("token=2%2B&") ? ListXml({"p/index/a", "p/index/x/y"})
                            : peer.Has("token=1&")  ? ListXml({}, "2+")
                                                    : ListXml({"p/index/", "p/index/b"}, "1")));
  });
  EXPECT_THAT(NamesOf(store.List("index/")), testing::ElementsAre("index/a", "index/b"));
}

TEST_F(S3FaultsTest, AWrongListIsNeverTakenForAShortOne) {
  const std::string good = ListXml({"p/index/a"});
  for (const auto& [xml, part] : std::vector<std::pair<std::string, const char*>>{
           {"", "not an S3 object list"},
           {"<html><body>Welcome</body></html>", "not an S3 object list"},
           {"<ListAllMyBucketsResult/>", "not an S3 object list"},
           {good.substr(0, good.find("<Contents>")), "not an S3 object list"},
           {"<ListBucketResult></ListBucketResult>", "IsTruncated"},
           {"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>", "token"},
           {std::string(good).replace(good.find("2027"), 4, "year"), "LastModified"},
           {ListXml({"p/packs/a"}), "outside"},
           {ListXml({"p/index/a", "p/index/a"}), "twice"},
           {ListXml({"p/index/a"}, "again"), "repeats"}}) {
    EXPECT_THAT(Answer({Response(200, xml)}).List("index/"), FailsWith(Errc::kUnavailable, part));
  }
  tuning_.max_list_pages = 20;
  ObjectStore& endless = Serve(
      [this](MockPeer& peer) { peer.Send(Response(200, ListXml({}, std::to_string(++count_)))); });
  EXPECT_THAT(endless.List("index/"), FailsWith(Errc::kUnavailable, "does not end"));
}

TEST_F(S3FaultsTest, APageIsNoConfirmationOfAWrite) {
  EXPECT_THAT(Answer({Response(200, "<html>Log in</html>")}).Put("a", "x"),
              FailsWith(Errc::kUnavailable, "unexpected content"));
}

TEST_F(S3FaultsTest, NothingIsChangedWhileTheClocksDiffer) {
  for (const int skew_s : {-3600, 3600}) {
    ObjectStore& store = ServeAll([skew_s](MockPeer& peer) {
      EXPECT_TRUE(peer.Has("GET "));
      peer.Send(Response(200, ListXml({}), "", skew_s));
    });
    EXPECT_THAT(store.List("index/"), Succeeds());
    EXPECT_THAT(store.Put("a", "x"), FailsWith(Errc::kUnavailable, "differ by 15 minutes"));
    EXPECT_THAT(store.Delete("a"), FailsWith(Errc::kUnavailable, "differ by 15 minutes"));
  }
}

TEST_F(S3FaultsTest, TheTimeIsTheDateHeaderAndNeverAGuess) {
  const auto serve = [this](const std::string& header) -> ObjectStore& {
    return ServeAll([header](MockPeer& peer) {
      peer.Send("HTTP/1.1 200 OK\r\n" + header + "\r\n" + ListXml({}));
      peer.Close();
    });
  };
  EXPECT_EQ(serve("Date: Thu, 01 Jan 1970 00:00:07 GMT\r\n").NowMs().value(), 7000U);
  EXPECT_THAT(serve("").NowMs(), FailsWith(Errc::kUnavailable, "no valid Date"));
  EXPECT_THAT(serve("").Delete("a"), FailsWith(Errc::kUnavailable, "no valid Date"));
}

TEST_F(S3FaultsTest, AnAnswerBeforeTheBodyIsReadCountsOnlyAsARefusal) {
  const std::string large(kLargeBytes, 'x');
  const auto put = [&](const std::string& response, bool close) {
    return Serve([response, close](MockPeer& peer) {
             peer.Send(response);
             if (close) peer.Close();
             peer.AwaitClose();
           })
        .Put("a", large);
  };
  for (const bool tls : {false, true}) {
    if (tls) UseTls("127.0.0.1", "IP:127.0.0.1");
    for (const bool close : {false, true}) {
      EXPECT_THAT(put(Response(403, ErrorXml("QuotaExceeded")), close),
                  FailsWith(Errc::kNoSpace, "QuotaExceeded"));
    }
    EXPECT_THAT(put(Response(200), false), FailsWith(Errc::kUnavailable, "before it had"));
  }
}

TEST_F(S3FaultsTest, AClosedKeptConnectionIsReplacedWithoutBackoff) {
  tuning_.retries.first_backoff = 1h;
  ObjectStore& store = Answer({RangeResponse("0-0/1", "x")}, /*close=*/true);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(store.Get("a", 0, 1).value(), "x");
  EXPECT_EQ(server_->connections(), 3);
}

TEST_F(S3FaultsTest, ASilentOrDrippingStoreTimesOut) {
  tuning_.retries.brief_window = 0s;
  tuning_.timeouts = {.idle = 10ms, .grace = 1h};
  EXPECT_THAT(Serve([](MockPeer& peer) { peer.AwaitClose(); }).Get("a", 0, 1),
              FailsWith(Errc::kUnavailable, "no progress"));
  tuning_.timeouts = {.idle = 1h, .grace = 20ms};
  ObjectStore& dripping = Serve([](MockPeer& peer) {
    peer.Send("HTTP/1.1 206 \r\nContent-Length: 60000\r\n\r\n");
    while (!peer.AwaitClose(5)) peer.Send("x");
  });
  EXPECT_THAT(dripping.Get("a", 0, 60'000), FailsWith(Errc::kUnavailable, "too slow"));
}

// Each wait would last an hour.
TEST_F(S3FaultsTest, EveryWaitCanBeInterrupted) {
  tuning_.retries.first_backoff = 1h;
  tuning_.timeouts = {.connect = 1h, .idle = 1h, .grace = 1h};
  const auto expect_cancelled = [](ObjectStore& store, const std::function<bool()>& reached) {
    int later_checks = 0;
    const StopCondition stop = [&] { return reached() && ++later_checks > 3; };
    const StopScope scope(&stop);
    EXPECT_THAT(store.Get("a", 0, 1), FailsWith(Errc::kCancelled, ""));
  };
  const auto requested = [this] { return server_->requests() > 0; };
  expect_cancelled(Serve([](MockPeer& peer) { peer.AwaitClose(); }), requested);
  expect_cancelled(Answer({Response(503)}), requested);

  host_ = "https://store.test";  // the server speaks no TLS, and so never answers the handshake
  ca_file_ = authority_.OnlyCa().ca;
  expect_cancelled(Serve([](MockPeer&) {}), [this] { return server_->connections() > 0; });

  std::promise<void> test_ended;
  tuning_.lookup = [ended = test_ended.get_future().share()](const std::string&) {
    ended.wait();
    return IpAddresses();
  };
  expect_cancelled(Serve([](MockPeer&) {}), [] { return true; });
}

TEST_F(S3FaultsTest, TlsSendsAndChecksTheHostName) {
  const auto get = [this] {
    return Serve([](MockPeer& peer) { peer.Send(Response(200, peer.ServerName())); })
        .Get("a", 0, 100);
  };
  UseTls("store.test", "DNS:store.test");
  EXPECT_EQ(get().value(), "store.test");
  UseTls("other.test", "DNS:store.test");
  EXPECT_THAT(get(), FailsWith(Errc::kUnavailable, "hostname mismatch"));
  UseTls("127.0.0.1", "IP:127.0.0.2");
  EXPECT_THAT(get(), FailsWith(Errc::kUnavailable, "IP address mismatch"));
  EXPECT_EQ(server_->connections(), 1);
}

TEST_F(S3FaultsTest, ThreadsShareAStore) {
  ObjectStore& store = Serve([](MockPeer& peer) {
    const bool intact = peer.ReadBody() == "abc" && !peer.Has("checksum") &&
                        peer.Has("content-md5: kAFQmDzST7DWlj99KOF/cg==\r\n");
    peer.Send(Response(intact ? 200 : 400));
  });
  std::vector<std::jthread> threads(4);
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      for (int i = 0; i < 20; ++i) EXPECT_THAT(store.Put("a", "abc"), Succeeds());
    });
  }
  threads.clear();
  EXPECT_LE(server_->connections(), 4);
}

}  // namespace
}  // namespace decree::objects
