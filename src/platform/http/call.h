// One request on its way through the server: browser rules, route, login, body, handler, response. The methods of
// Exchange post to the server's loop; all others run on it, and their caller holds a reference to the call.
#pragma once

#include <condition_variable>

#include "platform/http/connection.h"
#include "platform/http/gzip.h"

namespace millrace::http {

class ServerCall final : public Exchange, public std::enable_shared_from_this<ServerCall> {
 public:
  ServerCall(Connection& connection, StreamId id, Request request);
  ~ServerCall() override;

  // For the framing and the connection.
  void start(bool has_body);
  void on_body(std::string_view piece, bool last);
  /// Bytes of on_body() for which Framing::release() has not been called yet.
  size_t unread_bytes() const { return input_.bytes.size(); }
  void on_sent();
  void check_deadline(int64_t now_ms);
  /// Responds with an error, or aborts a response that has begun.
  void refuse(int status, std::string_view why, const Fields& headers = {});
  void close();

  const Request& request() const override { return request_; }
  void respond(Response response) override;
  void respond_blocking(Handler handler) override;
  void begin(Response head) override;
  bool write(std::string piece) override;
  void when_writable(std::function<void()> ready) override;
  bool wait_writable() override;
  void end() override;
  void read(std::function<void(std::string, bool)> got) override;
  void on_close(std::function<void()> closed) override;
  bool is_closed() const override { return closed_; }
  DeliveryReport watch_delivery() override;

 private:
  enum class Stage : uint8_t { admission, body, handler };

  struct Input {
    std::string bytes;  // as received
    bool ended = false;
    std::unique_ptr<Gunzip> gunzip;
    std::function<void(std::string, bool)> reader;
  };
  struct Output {
    int status = 0;  // 0 before the head is sent
    size_t body_bytes = 0;
    size_t framed_bytes = 0;               // the part of `backlog_bytes` that the framing has
    std::atomic<size_t> backlog_bytes{0};  // written, but not sent
    std::vector<std::function<void()>> waiting;
  };

  void log_in(Router::Match match);
  void challenge();
  void admit(const Router::Match& match);
  /// Counts memory against the server's limit and the user's share. False if the request was refused for it.
  bool hold(size_t bytes);
  void give_back(size_t bytes);
  /// Takes the next decoded bytes from `input_`. nullopt if the request was refused.
  std::optional<std::string> take_input();
  void collect_body();
  void feed_reader();
  void dispatch();
  void offload(Handler handler);

  /// From any thread: runs `f` on the loop, unless the call has closed by then.
  void post(std::function<void()> f);
  /// From any thread: runs the service's code. An exception, as from a JSON library, fails only this request.
  void guarded(const std::function<void()>& f);
  /// From any thread.
  Response compressed(Response response) const;
  void send_whole(Response response);
  /// Closes the call if the response has no body.
  void send_head(Response& head, Framing::Body body);
  void wake_writers();

  // These three are valid until the end of the event in which the call closes.
  Connection& connection_;
  Front& front_;
  const Route* route_ = nullptr;

  const std::shared_ptr<Mailbox> mailbox_;
  const StreamId id_;
  const int64_t begun_ns_;
  const bool compression_;
  Request request_;  // constant from Stage::handler on
  Stage stage_ = Stage::admission;
  int64_t waiting_since_ms_;
  size_t held_bytes_ = 0;
  std::shared_ptr<std::atomic<size_t>> user_bytes_;  // of all requests of its user; null without a login
  Input input_;
  Output output_;
  std::vector<std::function<void()>> on_close_;
  std::atomic<bool> closed_{false};
  std::mutex writable_mutex_;
  std::condition_variable writable_;
};

}  // namespace millrace::http
