// The yardstick of bench/http: libwebsockets alone. It discards each request and answers with the same text.
// usage: http_baseline PORT TEXT
#include <libwebsockets.h>
#include <stdlib.h>
#include <string.h>

enum { kHeadBytesMax = 512, kTextBytesMax = 3000 };

static int respond(struct lws* connection) {
  const char* text = lws_context_user(lws_get_context(connection));
  const size_t size = strlen(text);
  unsigned char buffer[LWS_PRE + kHeadBytesMax + kTextBytesMax];
  unsigned char* const start = buffer + LWS_PRE;
  unsigned char* at = start;
  if (lws_add_http_common_headers(connection, 200, "application/json", size, &at, start + kHeadBytesMax) ||
      lws_finalize_http_header(connection, &at, start + kHeadBytesMax))
    return -1;
  memcpy(at, text, size);  // one system call for head and body
  if (lws_write(connection, start, (size_t)(at - start) + size, LWS_WRITE_HTTP_FINAL) < 0) return -1;
  return lws_http_transaction_completed(connection) ? -1 : 0;
}

static int on_event(struct lws* connection, enum lws_callback_reasons reason, void* user, void* in,
                    size_t size) {
  if (reason == LWS_CALLBACK_HTTP)
    return lws_hdr_total_length(connection, WSI_TOKEN_POST_URI) ? 0 : respond(connection);
  if (reason == LWS_CALLBACK_HTTP_BODY_COMPLETION) return respond(connection);
  return lws_callback_http_dummy(connection, reason, user, in, size);
}

int main(int count, char** arguments) {
  if (count != 3 || strlen(arguments[2]) > kTextBytesMax) return 2;
  lws_set_log_level(LLL_ERR, NULL);
  const struct lws_protocols protocols[] = {{.name = "http", .callback = on_event}, {0}};
  const struct lws_context_creation_info settings = {.iface = "127.0.0.1",
                                                     .port = atoi(arguments[1]),
                                                     .protocols = protocols,
                                                     .options = LWS_SERVER_OPTION_DISABLE_IPV6,
                                                     .keepalive_timeout = 300,
                                                     .pt_serv_buf_size = 64 << 10,
                                                     .user = arguments[2]};
  struct lws_context* context = lws_create_context(&settings);
  while (context != NULL && lws_service(context, 0) >= 0) continue;
  return 1;
}
