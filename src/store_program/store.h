// A store of your own for Cobnut, in C or C++. You write four functions, and cobnut_store_main()
// serves them on a unix socket. file_store.c is a whole example.
//
//   int main(int argc, char** argv) {
//     cobnut_store store = {&my_state, my_get, my_put, my_remove, my_destroy};
//     return cobnut_store_main(&store, argc, argv);  // my-store --listen PATH
//   }
//
// Only one function runs at a time, but not always on the same thread. Values are strings. A batch
// stops at its first error and is repeated later, so a repeated put or remove must do no harm.
// Include this header before all others if you compile with -std=c99 or -std=c11.
#pragma once

// NOLINTBEGIN(modernize-use-nullptr): this is also C.
#if !defined(__cplusplus) && defined(__STRICT_ANSI__) && !defined(_POSIX_C_SOURCE)
#define _POSIX_C_SOURCE 200809L
#endif

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

// Any bytes. In those that you are given, a zero byte follows the last one.
typedef struct {
  char* data;
  size_t size;
} cobnut_bytes;

typedef enum {
  COBNUT_OK,
  COBNUT_ABSENT,   // get or remove has found no such key
  COBNUT_REFUSED,  // this key or value will never do
  COBNUT_AWAY      // any other failure; Cobnut tries again
} cobnut_status;

typedef struct {
  cobnut_status status;
  const char* cause;  // why the call failed, or NULL; must stay valid until the next call
} cobnut_result;

// Expiries are Unix times in milliseconds, or -1 for none.
typedef struct {
  void* state;  // the first argument of each function
  // With COBNUT_OK, value->data comes from malloc(), and the caller frees it. *expires_ms is -1
  // unless you set it. An expired value counts as absent.
  cobnut_result (*get)(void* state, cobnut_bytes key, cobnut_bytes* value, int64_t* expires_ms);
  cobnut_result (*put)(void* state, cobnut_bytes key, cobnut_bytes value, int64_t expires_ms);
  cobnut_result (*remove)(void* state, cobnut_bytes key);
  void (*destroy)(void* state);  // the last call; may be NULL
} cobnut_store;

// Takes `--listen PATH`, and serves until SIGTERM or SIGINT. Returns the exit status. Call it once.
static inline int cobnut_store_main(const cobnut_store* store, int argc, char** argv);

// Lets maps follow the store. Call it before cobnut_store_main(). You then promise to report each
// change that does not come through put or remove. `catch_up` runs at least once a second while a
// map follows, and returns COBNUT_OK when all that get can see has been reported. Any other status
// makes the map drop all keys. It may be NULL if you report each change as part of making it.
static inline void cobnut_store_follow(cobnut_result (*catch_up)(void* state));

// Reports a change, once get can see it. A NULL key means that any key may have changed. It waits
// for no client. Any thread may call it, also inside your functions, but no signal handler.
static inline void cobnut_store_changed(const char* key, size_t size);

// ---- The implementation

enum {
  COBNUT_CLIENTS_MAX = 64,
  COBNUT_WORDS_MAX = 1001,      // most words in a request: MGET with 1,000 keys
  COBNUT_QUEUED_MAX = 30000,    // most commands in a transaction
  COBNUT_BYTES_MAX = 1 << 30,   // most bytes in a request, and in a transaction
  COBNUT_BUFFER_BYTES = 65536,  // size of a client's input buffer
  // Most bytes of pushes that wait for one client. More become "any key".
  COBNUT_PUSHED_BYTES_MAX = 1 << 22,
  COBNUT_ERROR_BYTES = 256
};

typedef struct cobnut_request {
  struct cobnut_request* next;  // in a transaction
  size_t count, bytes;
  cobnut_bytes* words;
  int64_t* expiries;  // for each key of a GET or MGET, what PEXPIRETIME answers
} cobnut_request;

typedef struct {
  const cobnut_store* store;
  pthread_mutex_t mutex;  // is held while a request runs, and guards `clients`
  int listener, clients;
} cobnut_server;

typedef struct cobnut_stream {
  struct cobnut_stream* next;
  cobnut_bytes pushes;
  int covers_all;  // this replaces the pushes
  int bell[2];     // a pair of sockets, which has one byte while there is something to send
} cobnut_stream;

typedef struct {
  int are_offered;
  cobnut_result (*catch_up)(void* state);
  pthread_mutex_t mutex;  // guards the list, and what waits in each stream
  cobnut_stream* first;
} cobnut_stream_list;

// It is weak, so that all files of a program share it.
extern cobnut_stream_list cobnut_streams __attribute__((weak));
// NOLINTNEXTLINE(misc-definitions-in-headers)
cobnut_stream_list cobnut_streams = {0, NULL, PTHREAD_MUTEX_INITIALIZER, NULL};

typedef struct {
  cobnut_server* server;
  int socket;
  char input[COBNUT_BUFFER_BYTES];
  size_t input_begin, input_end;
  FILE* reply;                     // in memory, so that an error can replace a part of it
  char error[COBNUT_ERROR_BYTES];  // error text of the running request
  cobnut_request* question;        // the last GET or MGET, while its PEXPIRETIME may follow
  size_t next_key;                 // index of the next key in `question`
  int is_in_multi;
  cobnut_request *queue, **queue_end;
  size_t queued, queued_bytes;
} cobnut_client;

static inline void* cobnut_allocate(size_t count, size_t size) {
  void* block = calloc(count, size);
  if (block == NULL) abort();
  return block;
}

static inline void cobnut_free_requests(cobnut_request* request) {
  while (request != NULL) {
    cobnut_request* next = request->next;
    for (size_t i = 0; i < request->count; i++) free(request->words[i].data);
    free(request->words);
    free(request->expiries);
    free(request);
    request = next;
  }
}

// The next byte, or -1 at the end.
static inline int cobnut_read_byte(cobnut_client* client) {
  while (client->input_begin == client->input_end) {
    const ssize_t size = read(client->socket, client->input, sizeof(client->input));
    if (size == 0 || (size < 0 && errno != EINTR)) return -1;
    client->input_begin = 0;
    client->input_end = size < 0 ? 0 : (size_t)size;
  }
  return (unsigned char)client->input[client->input_begin++];
}

// The number of a line such as "*3", or -1 if it is malformed or above `most`.
static inline int64_t cobnut_read_count(cobnut_client* client, int type, int64_t most) {
  int64_t count = 0;
  int digits = 0, byte = 0;
  if (cobnut_read_byte(client) != type) return -1;
  for (; (byte = cobnut_read_byte(client)) >= '0' && byte <= '9' && digits < 10; digits++) {
    count = count * 10 + (byte - '0');
  }
  if (digits == 0 || count > most || byte != '\r') return -1;
  return cobnut_read_byte(client) == '\n' ? count : -1;
}

static inline int cobnut_read_word(cobnut_client* client, cobnut_bytes* word, size_t most) {
  const int64_t size = cobnut_read_count(client, '$', (int64_t)most);
  if (size < 0) return 0;
  word->data = (char*)cobnut_allocate((size_t)size + 1, 1);
  while (word->size < (size_t)size) {
    const int byte = cobnut_read_byte(client);
    if (byte < 0) return 0;
    word->data[word->size++] = (char)byte;
  }
  if (cobnut_read_byte(client) != '\r') return 0;
  return cobnut_read_byte(client) == '\n';
}

// NULL if the request is malformed or cut off.
static inline cobnut_request* cobnut_read_request(cobnut_client* client) {
  const int64_t count = cobnut_read_count(client, '*', COBNUT_WORDS_MAX);
  if (count < 1) return NULL;
  cobnut_request* request = (cobnut_request*)cobnut_allocate(1, sizeof(cobnut_request));
  request->count = (size_t)count;
  request->words = (cobnut_bytes*)cobnut_allocate(request->count, sizeof(cobnut_bytes));
  for (size_t i = 0; i < request->count; i++) {
    if (!cobnut_read_word(client, &request->words[i], COBNUT_BYTES_MAX - request->bytes)) {
      cobnut_free_requests(request);
      return NULL;
    }
    request->bytes += request->words[i].size;
  }
  return request;
}

static inline int cobnut_has_input(const cobnut_client* client) {
  struct pollfd watched = {client->socket, POLLIN, 0};
  return client->input_begin < client->input_end || poll(&watched, 1, 0) > 0;
}

static inline int cobnut_is_word(cobnut_bytes word, const char* name) {
  return word.size == strlen(name) && strcasecmp(word.data, name) == 0;
}

// Whether the request has this name and `count` words. 0 stands for two or more.
static inline int cobnut_is(const cobnut_request* request, const char* name, size_t count) {
  return (count == 0 ? request->count > 1 : request->count == count) &&
         cobnut_is_word(request->words[0], name);
}

// Keeps the first error of a request, as one line.
static inline void cobnut_fail(cobnut_client* client, const char* code, const char* cause) {
  if (client->error[0] != '\0') return;
  snprintf(client->error, sizeof(client->error), "-%s %s", code,
           cause ? cause : "the store failed");
  for (char* at = client->error; *at != '\0'; at++) {
    if ((unsigned char)*at < ' ') *at = ' ';
  }
}

static inline int cobnut_is_ok(cobnut_client* client, cobnut_result result) {
  if (result.status == COBNUT_REFUSED) cobnut_fail(client, "ERR", result.cause);
  if (result.status == COBNUT_AWAY) cobnut_fail(client, "TRYAGAIN", result.cause);
  return result.status == COBNUT_OK;
}

// Returns what PEXPIRETIME answers. The caller frees value->data.
static inline int64_t cobnut_get(cobnut_client* client, cobnut_bytes key, cobnut_bytes* value) {
  const cobnut_store* store = client->server->store;
  int64_t expires_ms = -1;
  struct timeval now;
  if (!cobnut_is_ok(client, store->get(store->state, key, value, &expires_ms))) {
    value->data = NULL;
    return -2;
  }
  gettimeofday(&now, NULL);
  const int64_t now_ms = (int64_t)now.tv_sec * 1000 + now.tv_usec / 1000;
  return expires_ms == -1 || expires_ms > now_ms ? expires_ms : -2;
}

static inline void cobnut_run_get(cobnut_client* client, cobnut_request* request) {
  request->expiries = (int64_t*)cobnut_allocate(request->count, sizeof(int64_t));
  if (cobnut_is(request, "MGET", 0)) fprintf(client->reply, "*%zu\r\n", request->count - 1);
  for (size_t i = 1; i < request->count && client->error[0] == '\0'; i++) {
    cobnut_bytes value = {NULL, 0};
    request->expiries[i] = cobnut_get(client, request->words[i], &value);
    if (request->expiries[i] == -2) {
      fputs("$-1\r\n", client->reply);
    } else {
      fprintf(client->reply, "$%zu\r\n", value.size);
      if (value.size > 0) fwrite(value.data, 1, value.size, client->reply);
      fputs("\r\n", client->reply);
    }
    free(value.data);
  }
}

// After a GET or MGET, the keys may follow in their order, and cost no second get.
static inline void cobnut_run_pexpiretime(cobnut_client* client, cobnut_bytes key) {
  const cobnut_request* question = client->question;
  const size_t i = client->next_key;
  const int is_next = question != NULL && i < question->count &&
                      question->words[i].size == key.size &&
                      memcmp(question->words[i].data, key.data, key.size) == 0;
  cobnut_bytes value = {NULL, 0};
  const int64_t expiry = is_next ? question->expiries[i] : cobnut_get(client, key, &value);
  client->next_key += (size_t)is_next;
  free(value.data);
  fprintf(client->reply, ":%lld\r\n", (long long)expiry);
}

// Times before 1970 become 0, because -1 means that there is none.
static inline int cobnut_parse_time(cobnut_bytes word, int64_t* unix_ms) {
  char* end = NULL;
  errno = 0;
  *unix_ms = strtoll(word.data, &end, 10);
  if (*unix_ms < 0) *unix_ms = 0;
  return errno == 0 && word.size > 0 && end == word.data + word.size;
}

static inline void cobnut_run_write(cobnut_client* client, const cobnut_request* request) {
  const cobnut_store* store = client->server->store;
  const cobnut_bytes* words = request->words;
  int64_t expires_ms = -1;
  if (cobnut_is(request, "SET", 3) ||
      (cobnut_is(request, "SET", 5) && cobnut_is_word(words[3], "PXAT") &&
       cobnut_parse_time(words[4], &expires_ms))) {
    cobnut_is_ok(client, store->put(store->state, words[1], words[2], expires_ms));
    fputs("+OK\r\n", client->reply);
  } else if (cobnut_is(request, "DEL", 2)) {
    fprintf(client->reply, ":%d\r\n", cobnut_is_ok(client, store->remove(store->state, words[1])));
  } else if (cobnut_is(request, "PEXPIREAT", 3) && cobnut_parse_time(words[2], &expires_ms)) {
    cobnut_bytes found = {NULL, 0};
    const int exists = cobnut_get(client, words[1], &found) != -2;
    cobnut_bytes value = {(char*)cobnut_allocate(found.size + 1, 1), found.size};
    if (exists && found.size > 0) memcpy(value.data, found.data, found.size);
    if (exists) cobnut_is_ok(client, store->put(store->state, words[1], value, expires_ms));
    free(found.data);
    free(value.data);
    fprintf(client->reply, ":%d\r\n", exists);
  } else {
    cobnut_fail(client, "ERR", "unknown command, or wrong arguments");
    return;
  }
  cobnut_store_changed(words[1].data, words[1].size);
}

static inline int cobnut_is_queue_full(const cobnut_client* client) {
  return client->queued > COBNUT_QUEUED_MAX || client->queued_bytes > COBNUT_BYTES_MAX;
}

// Takes the request.
static inline void cobnut_run_in_multi(cobnut_client* client, cobnut_request* request) {
  const int is_exec = cobnut_is(request, "EXEC", 1);
  if (!is_exec && !cobnut_is(request, "DISCARD", 1)) {
    fputs("+QUEUED\r\n", client->reply);
    client->queued++;
    client->queued_bytes += request->bytes + request->count * sizeof(cobnut_bytes);
    if (!cobnut_is_queue_full(client)) {
      *client->queue_end = request;
      client->queue_end = &request->next;
      return;
    }
  } else {
    if (is_exec && cobnut_is_queue_full(client))
      cobnut_fail(client, "ERR", "the batch is too large");
    fprintf(client->reply, is_exec ? "*%zu\r\n" : "+OK\r\n", client->queued);
    for (const cobnut_request* each = client->queue; is_exec && each != NULL; each = each->next) {
      if (client->error[0] == '\0') cobnut_run_write(client, each);
    }
    cobnut_free_requests(client->queue);
    client->queue = NULL;
    client->is_in_multi = 0;
  }
  cobnut_free_requests(request);
}

static inline void cobnut_end_question(cobnut_client* client) {
  cobnut_free_requests(client->question);
  client->question = NULL;
  client->next_key = 1;
}

// Takes the request.
static inline void cobnut_run(cobnut_client* client, cobnut_request* request) {
  if (!cobnut_is(request, "PEXPIRETIME", 2)) cobnut_end_question(client);
  if (client->is_in_multi) {
    cobnut_run_in_multi(client, request);
    return;
  }
  if (cobnut_is(request, "GET", 2) || cobnut_is(request, "MGET", 0)) {
    cobnut_run_get(client, request);
    client->question = request;
    return;
  }
  if (cobnut_is(request, "PEXPIRETIME", 2)) {
    cobnut_run_pexpiretime(client, request->words[1]);
  } else if (cobnut_is(request, "PING", 1)) {
    fputs("+PONG\r\n", client->reply);
  } else if (cobnut_is(request, "HELLO", 2)) {
    cobnut_fail(client, "ERR", "unknown command; a stream needs HELLO 3 and cobnut_store_follow()");
  } else if (cobnut_is(request, "MULTI", 1)) {
    client->is_in_multi = 1;
    client->queue_end = &client->queue;
    client->queued = client->queued_bytes = 0;
    fputs("+OK\r\n", client->reply);
  } else {
    cobnut_run_write(client, request);
  }
  cobnut_free_requests(request);
}

static inline void cobnut_send(int socket, const char* data, size_t size) {
  while (size > 0) {
    const ssize_t sent = send(socket, data, size, MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0) return;
    data += sent;
    size -= (size_t)sent;
  }
}

static inline void cobnut_send_line(const cobnut_client* client, const char* line) {
  cobnut_send(client->socket, line, strlen(line));
  cobnut_send(client->socket, "\r\n", 2);
}

static inline void cobnut_store_follow(cobnut_result (*catch_up)(void* state)) {
  cobnut_streams.are_offered = 1;
  cobnut_streams.catch_up = catch_up;
}

static inline void cobnut_store_changed(const char* key, size_t size) {
  const size_t framing = 64;  // at most, of one push
  pthread_mutex_lock(&cobnut_streams.mutex);
  for (cobnut_stream* stream = cobnut_streams.first; stream != NULL; stream = stream->next) {
    cobnut_bytes* pushes = &stream->pushes;
    if (stream->covers_all) continue;
    if (pushes->size == 0) cobnut_send(stream->bell[1], "!", 1);
    stream->covers_all = key == NULL || pushes->size + size + framing > COBNUT_PUSHED_BYTES_MAX;
    if (stream->covers_all) continue;
    char* at = pushes->data + pushes->size;
    at += snprintf(at, framing, ">2\r\n$10\r\ninvalidate\r\n*1\r\n$%zu\r\n", size);
    memcpy(at, key, size);
    memcpy(at + size, "\r\n", 3);
    pushes->size = (size_t)(at - pushes->data) + size + 2;
  }
  pthread_mutex_unlock(&cobnut_streams.mutex);
}

// It sends a copy, so that a slow client holds up no report.
static inline void cobnut_send_pushes(const cobnut_client* client, cobnut_stream* stream) {
  char ring = 0;
  pthread_mutex_lock(&cobnut_streams.mutex);
  const int covers_all = stream->covers_all;
  const size_t size = covers_all ? 0 : stream->pushes.size;
  char* copy = (char*)memcpy(cobnut_allocate(size + 1, 1), stream->pushes.data, size);
  if (covers_all || size > 0) recv(stream->bell[0], &ring, 1, 0);
  stream->pushes.size = 0;
  stream->covers_all = 0;
  pthread_mutex_unlock(&cobnut_streams.mutex);
  if (covers_all) cobnut_send_line(client, ">2\r\n$10\r\ninvalidate\r\n_");
  cobnut_send(client->socket, copy, size);
  free(copy);
}

// Sends the reply unless catch_up fails. The pushes of `stream` go first, if that is not NULL.
static inline int cobnut_vouch(cobnut_client* client, cobnut_stream* stream, const char* reply) {
  pthread_mutex_lock(&client->server->mutex);
  if (cobnut_streams.catch_up != NULL) {
    const cobnut_result result = cobnut_streams.catch_up(client->server->store->state);
    if (result.status != COBNUT_OK) cobnut_fail(client, "TRYAGAIN", result.cause);
  }
  pthread_mutex_unlock(&client->server->mutex);
  if (client->error[0] != '\0') return 0;
  if (stream != NULL) cobnut_send_pushes(client, stream);
  cobnut_send_line(client, reply);
  return 1;
}

static inline void cobnut_run_stream(cobnut_client* client, cobnut_stream* stream) {
  pthread_mutex_lock(&cobnut_streams.mutex);
  stream->next = cobnut_streams.first;
  cobnut_streams.first = stream;
  pthread_mutex_unlock(&cobnut_streams.mutex);
  for (int goes_on = cobnut_vouch(client, NULL, "+OK"); goes_on;) {
    struct pollfd watched[2] = {{client->socket, POLLIN, 0}, {stream->bell[0], POLLIN, 0}};
    if (client->input_begin == client->input_end) poll(watched, 2, -1);
    cobnut_send_pushes(client, stream);
    if (!cobnut_has_input(client)) continue;
    cobnut_request* request = cobnut_read_request(client);
    goes_on = request && cobnut_is(request, "PING", 1) && cobnut_vouch(client, stream, "+PONG");
    cobnut_free_requests(request);
  }
  pthread_mutex_lock(&cobnut_streams.mutex);
  cobnut_stream** link = &cobnut_streams.first;
  while (*link != stream) link = &(*link)->next;
  *link = stream->next;
  pthread_mutex_unlock(&cobnut_streams.mutex);
}

// The rest of a conversation, after HELLO 3.
static inline void cobnut_report_changes(cobnut_client* client) {
  static const char* const words[] = {"CLIENT", "TRACKING", "ON", "BCAST"};
  cobnut_stream stream = {NULL, {NULL, 0}, 0, {-1, -1}};
  client->error[0] = '\0';
  cobnut_send_line(client, "%1\r\n$5\r\nproto\r\n:3");
  cobnut_request* request = cobnut_read_request(client);
  int is_right = request != NULL && request->count == 4;
  for (size_t i = 0; is_right && i < request->count; i++) {
    is_right = cobnut_is_word(request->words[i], words[i]);
  }
  if (is_right && socketpair(AF_UNIX, SOCK_STREAM, 0, stream.bell) != 0) {
    cobnut_fail(client, "TRYAGAIN", "the store has too many open files");
  } else if (is_right) {
    stream.pushes.data = (char*)cobnut_allocate(COBNUT_PUSHED_BYTES_MAX, 1);
    cobnut_run_stream(client, &stream);
    free(stream.pushes.data);
    close(stream.bell[0]);
    close(stream.bell[1]);
  }
  cobnut_fail(client, "ERR", "a stream takes CLIENT TRACKING ON BCAST, and then only PING");
  cobnut_send_line(client, client->error);
  cobnut_free_requests(request);
}

// Returns at the end of the input, and after a protocol error.
static inline void cobnut_converse(cobnut_client* client) {
  char* replies = NULL;
  size_t size = 0;
  int subscribes = 0;
  client->reply = open_memstream(&replies, &size);
  if (client->reply == NULL) abort();
  while (cobnut_read_byte(client) >= 0) {
    client->input_begin--;
    cobnut_request* request = cobnut_read_request(client);
    if (request == NULL) {
      fputs("-ERR Protocol error\r\n", client->reply);
      break;
    }
    subscribes = cobnut_streams.are_offered && !client->is_in_multi &&
                 cobnut_is(request, "HELLO", 2) && cobnut_is_word(request->words[1], "3");
    if (subscribes) {
      cobnut_free_requests(request);
      break;
    }
    const long begin = ftell(client->reply);
    client->error[0] = '\0';
    pthread_mutex_lock(&client->server->mutex);
    cobnut_run(client, request);
    pthread_mutex_unlock(&client->server->mutex);
    if (client->error[0] != '\0' && fseek(client->reply, begin, SEEK_SET) == 0) {
      fprintf(client->reply, "%s\r\n", client->error);
    }
    if (client->error[0] != '\0' || !cobnut_has_input(client)) cobnut_end_question(client);
    if (fflush(client->reply) != 0) abort();
    if (client->input_begin < client->input_end && size < COBNUT_BUFFER_BYTES) continue;
    cobnut_send(client->socket, replies, size);
    if (fseek(client->reply, 0, SEEK_SET) != 0) abort();
  }
  fclose(client->reply);
  cobnut_send(client->socket, replies, size);
  free(replies);
  if (subscribes) cobnut_report_changes(client);
  cobnut_free_requests(client->question);
  cobnut_free_requests(client->queue);
}

// Returns the number of clients after the change.
static inline int cobnut_count_clients(cobnut_server* server, int change) {
  pthread_mutex_lock(&server->mutex);
  const int clients = server->clients += change;
  pthread_mutex_unlock(&server->mutex);
  return clients;
}

static inline void cobnut_dismiss(cobnut_client* client) {
  cobnut_count_clients(client->server, -1);
  close(client->socket);
  free(client);
}

static inline void* cobnut_client_thread(void* client) {
  pthread_detach(pthread_self());
  cobnut_converse((cobnut_client*)client);
  cobnut_dismiss((cobnut_client*)client);
  return NULL;
}

static inline void* cobnut_accept_thread(void* argument) {
  static const char full[] = "-TRYAGAIN the store has too many clients\r\n";
  cobnut_server* server = (cobnut_server*)argument;
  for (;;) {
    const int socket = accept(server->listener, NULL, NULL);
    if (socket < 0) {
      poll(NULL, 0, 100);  // descriptors may come free
      continue;
    }
    pthread_t thread;
    cobnut_client* client = (cobnut_client*)cobnut_allocate(1, sizeof(cobnut_client));
    client->server = server;
    client->socket = socket;
    if (cobnut_count_clients(server, 1) > COBNUT_CLIENTS_MAX ||
        pthread_create(&thread, NULL, cobnut_client_thread, client) != 0) {
      cobnut_send(socket, full, sizeof(full) - 1);
      cobnut_dismiss(client);
    }
  }
  return NULL;
}

// A socket that only this user may use, or -1. It replaces one on which nobody listens.
static inline int cobnut_listen(const char* path) {
  struct sockaddr_un address;
  struct stat status;
  errno = ENAMETOOLONG;
  if (strlen(path) >= sizeof(address.sun_path)) return -1;
  memset(&address, 0, sizeof(address));
  address.sun_family = AF_UNIX;
  memcpy(address.sun_path, path, strlen(path) + 1);
  const int probe = socket(AF_UNIX, SOCK_STREAM, 0);
  if (lstat(path, &status) == 0 && S_ISSOCK(status.st_mode) &&
      connect(probe, (struct sockaddr*)&address, sizeof(address)) != 0 && errno == ECONNREFUSED) {
    unlink(path);
  }
  close(probe);
  const int listener = socket(AF_UNIX, SOCK_STREAM, 0);
  const mode_t mask = umask(0177);
  const int bound = bind(listener, (struct sockaddr*)&address, sizeof(address));
  umask(mask);
  return bound == 0 && listen(listener, SOMAXCONN) == 0 ? listener : -1;
}

static inline int cobnut_store_main(const cobnut_store* store, int argc, char** argv) {
  static cobnut_server server = {NULL, PTHREAD_MUTEX_INITIALIZER, -1, 0};
  sigset_t endings;
  pthread_t acceptor;
  int status = 1, ending = 0;
  sigemptyset(&endings);
  sigaddset(&endings, SIGTERM);
  sigaddset(&endings, SIGINT);
  pthread_sigmask(SIG_BLOCK, &endings, NULL);
  server.store = store;
  const int has_path = argc == 3 && strcmp(argv[1], "--listen") == 0;
  if (has_path) server.listener = cobnut_listen(argv[2]);
  if (!has_path) {
    fputs("the arguments must be: --listen PATH\n", stderr);
  } else if (server.listener < 0) {
    fprintf(stderr, "cannot listen on %s: %s\n", argv[2], strerror(errno));
  } else if (pthread_create(&acceptor, NULL, cobnut_accept_thread, &server) != 0) {
    fputs("cannot start a thread\n", stderr);
  } else {
    status = sigwait(&endings, &ending);
    pthread_mutex_lock(&server.mutex);  // for good: no request runs after destroy
    unlink(argv[2]);
  }
  if (store->destroy != NULL) store->destroy(store->state);
  return status;
}
// NOLINTEND(modernize-use-nullptr)
