// use_hiredis PORT: talks to the server on that port of 127.0.0.1 through hiredis.
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(condition) check(condition, #condition, __LINE__)

enum { kPipelined = 1000, kValueBytes = 2 << 20 };

static void check(int holds, const char* text, int line) {
  if (holds) return;
  fprintf(stderr, "line %d: not true: %s\n", line, text);
  exit(1);
}

// The next reply, which must have this type. It is valid until the next call.
static const redisReply* next_reply(redisContext* context, int type) {
  static void* reply;
  freeReplyObject(reply);
  CHECK(redisGetReply(context, &reply) == REDIS_OK);
  CHECK(((redisReply*)reply)->type == type);
  return reply;
}

static void exchange_binary_value(redisContext* context) {
  static char value[kValueBytes];
  for (size_t at = 0; at < sizeof value; ++at) value[at] = (char)(at % 251);
  redisAppendCommand(context, "SET %b %b", "a\0b", (size_t)3, value, sizeof value);
  redisAppendCommand(context, "GET %b", "a\0b", (size_t)3);
  redisAppendCommand(context, "GET a");
  CHECK(strcmp(next_reply(context, REDIS_REPLY_STATUS)->str, "OK") == 0);
  const redisReply* stored = next_reply(context, REDIS_REPLY_STRING);
  CHECK(stored->len == sizeof value && memcmp(stored->str, value, sizeof value) == 0);
  next_reply(context, REDIS_REPLY_NIL);
}

static void run_pipeline(redisContext* context) {
  for (int n = 1; n <= kPipelined; ++n) redisAppendCommand(context, "RPUSH list item:%d", n);
  for (int n = 1; n <= kPipelined; ++n)
    CHECK(next_reply(context, REDIS_REPLY_INTEGER)->integer == n);
}

static void run_transaction(redisContext* context) {
  const char* const commands[] = {"MULTI", "LRANGE list 0 1", "INCR list", "EXEC"};
  for (int n = 0; n < 4; ++n) redisAppendCommand(context, commands[n]);
  for (int n = 0; n < 3; ++n) next_reply(context, REDIS_REPLY_STATUS);
  const redisReply* results = next_reply(context, REDIS_REPLY_ARRAY);
  CHECK(results->elements == 2 && results->element[0]->elements == 2);
  CHECK(strcmp(results->element[0]->element[1]->str, "item:2") == 0);
  CHECK(results->element[1]->type == REDIS_REPLY_ERROR);
}

int main(int count, char** arguments) {
  CHECK(count == 2);
  redisContext* context = redisConnect("127.0.0.1", atoi(arguments[1]));
  CHECK(context != NULL && context->err == 0);
  exchange_binary_value(context);
  run_pipeline(context);
  run_transaction(context);
  redisFree(context);
  puts("passed");
  return 0;
}
