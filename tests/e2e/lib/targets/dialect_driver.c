/* PostgreSQL's ODBC driver under the name PRODUCT. Each statement first goes to dialects.py on PORT, which answers with its
 * translation. All other functions are those of the real driver, against which this library is linked. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <sql.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(name) *)dlsym(RTLD_NEXT, #name))

static SQLRETURN translated(__typeof__(SQLPrepare) *call, SQLHSTMT statement, SQLCHAR *sql) {
  const struct sockaddr_in address = {AF_INET, htons(PORT), {htonl(INADDR_LOOPBACK)}};
  FILE *peer = fdopen(socket(AF_INET, SOCK_STREAM, 0), "r");
  if (connect(fileno(peer), (const struct sockaddr *)&address, sizeof(address)) != 0) {
    fclose(peer); /* the test has ended, and its source still polls */
    return SQL_ERROR;
  }
  dprintf(fileno(peer), "%s", sql);
  shutdown(fileno(peer), SHUT_WR);
  char *answer = NULL;
  size_t size = 0;
  const SQLRETURN code = getdelim(&answer, &size, 0, peer) > 0 ? call(statement, (SQLCHAR *)answer, SQL_NTS) : SQL_ERROR;
  free(answer);
  fclose(peer);
  return code;
}

SQLRETURN SQLPrepare(SQLHSTMT statement, SQLCHAR *sql, SQLINTEGER size) {
  return translated(REAL(SQLPrepare), statement, sql);
}

SQLRETURN SQLExecDirect(SQLHSTMT statement, SQLCHAR *sql, SQLINTEGER size) {
  return translated(REAL(SQLExecDirect), statement, sql);
}

SQLRETURN SQLGetInfo(SQLHDBC connection, SQLUSMALLINT what, SQLPOINTER out, SQLSMALLINT room, SQLSMALLINT *size) {
  if (what != SQL_DBMS_NAME) return REAL(SQLGetInfo)(connection, what, out, room, size);
  snprintf(out, room, "%s", PRODUCT);
  return SQL_SUCCESS;
}
