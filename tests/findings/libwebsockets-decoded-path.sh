#!/usr/bin/env bash
# libwebsockets decodes a request's path before the application sees it, also in the stored request line. A segment with
# %2F, such as the name of a schema registry subject, then looks like several segments. Needs Debian 12, cc and libssl-dev.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
version=4.1.6-3+deb12u1
apt-get -qq download "libwebsockets17=$version" "libwebsockets-dev=$version" libcap-dev
for package in *.deb; do dpkg -x "$package" .; done
cat > server.c <<'C'
#include <libwebsockets.h>
#include <stdio.h>

static int on_event(struct lws* connection, enum lws_callback_reasons reason, void* user, void* in, size_t size) {
  if (reason != LWS_CALLBACK_HTTP) return 0;
  char stored[100];
  lws_hdr_copy(connection, stored, sizeof(stored), WSI_TOKEN_GET_URI);
  printf("%s %s\n", (char*)in, stored);
  exit(0);
}

int main(void) {
  lws_set_log_level(LLL_ERR, NULL);
  const struct lws_protocols protocols[] = {{"http", on_event}, {0}};
  struct lws_context* context =
      lws_create_context(&(struct lws_context_creation_info){.port = CONTEXT_PORT_NO_LISTEN_SERVER, .protocols = protocols});
  int ends[2];
  socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
  dprintf(ends[0], "GET /subjects/type%%2Fdate.proto HTTP/1.1\r\nHost: localhost\r\n\r\n");
  lws_adopt_socket(context, ends[1]);
  while (lws_service(context, 0) >= 0) continue;
}
C
libraries=$PWD/usr/lib/$(cc -print-multiarch)
cc server.c -Iusr/include -L"$libraries" -Wl,-rpath,"$libraries" -lwebsockets -o server
seen=$(timeout 20 ./server)
echo "libwebsockets $version"
echo "expected: /subjects/type%2Fdate.proto in the callback's argument or in WSI_TOKEN_GET_URI"
echo "seen:     $seen"
[ "$seen" = "/subjects/type/date.proto /subjects/type/date.proto" ]
