// hiredis over TLS: tls_hiredis PORT FOLDER_OF_CERTIFICATES. clients.py compiles it.
#include <hiredis.h>
#include <hiredis_ssl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int port;

// NULL: the handshake has failed. The program is short, so it frees nothing.
static redisContext* connect_with(const char* cert, const char* key) {
  redisSSLContext* tls = redisCreateSSLContext("ca.crt", NULL, cert, key, NULL, NULL);
  redisContext* client = redisConnect("127.0.0.1", port);
  return tls != NULL && redisInitiateSSLWithContext(client, tls) == REDIS_OK ? client : NULL;
}

static bool large_value(redisContext* client) {
  static char value[1000000];
  for (size_t i = 0; i < sizeof value; i++) value[i] = (char)(i % 251);
  redisCommand(client, "SET large %b", value, sizeof value);
  const redisReply* reply = redisCommand(client, "GET large");
  return reply != NULL && reply->len == sizeof value && memcmp(reply->str, value, reply->len) == 0;
}

static bool pipeline(redisContext* client) {
  for (int i = 1; i <= 1000; i++) redisAppendCommand(client, "INCR n");
  for (int i = 1; i <= 1000; i++) {
    void* reply = NULL;
    if (redisGetReply(client, &reply) != REDIS_OK || ((redisReply*)reply)->integer != i) return false;
  }
  return true;
}

static bool is_refused(redisContext* client) {
  return client == NULL || redisCommand(client, "PING") == NULL;
}

static void tell(const char* name, bool passed) {
  printf(passed ? "ok %s\n" : "not ok %s: a wrong reply, or none\n", name);
}

int main(int count, char** words) {
  if (count != 3 || chdir(words[2]) != 0) return 2;
  port = atoi(words[1]);
  signal(SIGPIPE, SIG_IGN);
  redisInitOpenSSL();
  redisContext* client = connect_with("client.crt", "client.key");
  tell("large_value", client != NULL && large_value(client));
  tell("pipeline", client != NULL && pipeline(client));
  tell("refused_without_certificate", is_refused(connect_with(NULL, NULL)));
  return 0;
}
