/* The operations of ZooKeeper's C client, in one session. programs.ts has the arguments and the dialogue. */
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zookeeper.h>

#define REQUIRE(condition) ((condition) ? (void)0 : (printf("line %d: %s\n", __LINE__, #condition), exit(1)))
#define OK(call) REQUIRE((call) == ZOK)
#define UNTIL(condition) while (!(condition)) usleep(10000)
#define OPEN (&ZOO_OPEN_ACL_UNSAFE)

static zhandle_t *zk;
static atomic_int data_event, child_event, exists_event, answers;

static void on_session(zhandle_t *handle, int type, int state, const char *path, void *context) {
  if (type == ZOO_SESSION_EVENT && state == ZOO_CONNECTING_STATE) puts("disconnected");
}

static void on_change(zhandle_t *handle, int type, int state, const char *path, void *event) {
  if (type != ZOO_SESSION_EVENT) *(atomic_int *)event = type;
}

static void on_set(int code, const struct Stat *stat, const void *context) {
  REQUIRE(code == ZOK && stat->version == ++answers);
}

static int create(const char *path, const struct ACL_vector *acl, int mode) {
  return zoo_create(zk, path, "", 0, acl, mode, NULL, 0);
}

static int get(const char *path, struct Stat *stat) {
  char data[8];
  return zoo_get(zk, path, 0, data, &(int){sizeof data}, stat);
}

static void connect_to(const char *hosts, const char *root, const char *secrets) {
  char servers[1024];
  snprintf(servers, sizeof servers, "%s%s", hosts, root);
#ifdef HAVE_OPENSSL_H
  REQUIRE(chdir(secrets) == 0);
  zk = zookeeper_init_ssl(servers, "ca.pem,alice.pem,alice.pem,none", on_session, 60000, NULL, NULL, 0);
  UNTIL(zoo_state(zk) == ZOO_CONNECTED_STATE);
#else
  zk = zookeeper_init(servers, on_session, 60000, NULL, NULL, 0);
  UNTIL(zoo_state(zk) == ZOO_CONNECTED_STATE);
  OK(zoo_add_auth(zk, "digest", "alice:secret", 12, NULL, NULL));
#endif
  OK(create("/", OPEN, ZOO_PERSISTENT));
}

/* What the session must keep when it moves: its identity, an ephemeral znode and three kinds of watch. */
static void set_up_session(void) {
  struct ACL_vector acl;
  char data[8];
  OK(create("/mine", &ZOO_CREATOR_ALL_ACL, ZOO_EPHEMERAL));
  OK(zoo_get_acl(zk, "/mine", &acl, NULL));
  printf("identity %s:%s\n", acl.data->id.scheme, acl.data->id.id);
  *strstr(acl.data->id.id, "alice") = 'e';
  OK(create("/other", &acl, ZOO_PERSISTENT));
  OK(create("/watched", OPEN, ZOO_PERSISTENT));
  OK(zoo_wget(zk, "/watched", on_change, &data_event, data, &(int){sizeof data}, NULL));
  OK(zoo_wget_children(zk, "/watched", on_change, &child_event, &(struct String_vector){0}));
  REQUIRE(zoo_wexists(zk, "/watched/child", on_change, &exists_event, NULL) == ZNONODE);
}

/* Writes until standard input has a line. An acknowledged write counts once, an unanswered one at most once. */
static void write_through_the_kill(void) {
  int version = 0, unanswered = 0, has_input, code;
  do {
    struct Stat stat;
    has_input = poll(&(struct pollfd){.fd = 0, .events = POLLIN}, 1, unanswered > 0 ? 10 : 0);
    code = zoo_set2(zk, "/", "x", 1, -1, &stat);
    if (code == ZOK) {
      REQUIRE(stat.version > version && stat.version <= version + 1 + unanswered);
      version = stat.version;
      unanswered = 0;
    } else {
      REQUIRE(code == ZCONNECTIONLOSS || code == ZSSLCONNECTIONERROR);
      unanswered++;
    }
  } while (!has_input || code != ZOK);
  puts("ok writes");
}

static void check_session(void) {
  struct Stat stat;
  OK(get("/mine", &stat));
  REQUIRE(stat.ephemeralOwner == zoo_client_id(zk)->client_id);
  REQUIRE(get("/other", NULL) == ZNOAUTH);
  REQUIRE(!data_event && !child_event && !exists_event);
  OK(zoo_set(zk, "/watched", "x", 1, 0));
  OK(create("/watched/child", OPEN, ZOO_PERSISTENT));
  UNTIL(data_event == ZOO_CHANGED_EVENT && child_event == ZOO_CHILD_EVENT && exists_event == ZOO_CREATED_EVENT);
  puts("ok session");
}

static void check_operations(void) {
  char text[1024] = "";
  struct Stat stat;
  struct String_vector children;
  OK(create("/box", OPEN, ZOO_CONTAINER));
  OK(zoo_create2(zk, "/box/n-", "abc", 3, OPEN, ZOO_PERSISTENT_SEQUENTIAL, text, sizeof text, &stat));
  REQUIRE(strcmp(text, "/box/n-0000000000") == 0 && stat.dataLength == 3);
  OK(zoo_create_ttl(zk, "/box/ttl", NULL, -1, OPEN, ZOO_PERSISTENT_WITH_TTL, 3600000, NULL, 0));
  OK(zoo_get_children2(zk, "/box", 0, &children, &stat));
  REQUIRE(children.count == 2 && stat.cversion == 2);
  REQUIRE(create("/box", OPEN, ZOO_PERSISTENT) == ZNODEEXISTS);
  REQUIRE(create("/mine/child", OPEN, ZOO_PERSISTENT) == ZNOCHILDRENFOREPHEMERALS);
  REQUIRE(zoo_delete(zk, "/box", -1) == ZNOTEMPTY);
  OK(zoo_set_acl(zk, "/box/ttl", 0, &ZOO_READ_ACL_UNSAFE));
  REQUIRE(zoo_set(zk, "/box/ttl", "x", 1, -1) == ZNOAUTH);
  OK(zoo_delete(zk, "/box/ttl", 0));
  puts("ok operations");
}

static void check_multi(void) {
  zoo_op_t steps[2];
  zoo_op_result_t results[2];
  zoo_create_op_init(&steps[0], "/multi", "", 0, OPEN, ZOO_PERSISTENT, NULL, 0);
  zoo_check_op_init(&steps[1], "/multi", 1);
  REQUIRE(zoo_multi(zk, 2, steps, results) == ZBADVERSION && get("/multi", NULL) == ZNONODE);
  zoo_check_op_init(&steps[1], "/multi", 0);
  OK(zoo_multi(zk, 2, steps, results));
  OK(get("/multi", NULL));
  puts("ok multi");
}

/* Many frames in one record of TLS, and one frame in many records. */
static void check_framing(void) {
  static char sent[500000], received[sizeof sent];
  int length = sizeof received;
  OK(create("/frames", OPEN, ZOO_PERSISTENT));
  for (int version = 0; version < 200; version++) OK(zoo_aset(zk, "/frames", "x", 1, version, on_set, NULL));
  UNTIL(answers == 200);
  puts("ok pipelining");
  for (int at = 0; at < length; at++) sent[at] = at % 251;
  OK(zoo_set(zk, "/frames", sent, length, -1));
  OK(zoo_get(zk, "/frames", 0, received, &length, NULL));
  REQUIRE(length == sizeof sent && memcmp(sent, received, length) == 0);
  puts("ok large value");
}

int main(int count, char **args) {
  setlinebuf(stdout);
  /* OpenSSL writes without MSG_NOSIGNAL. */
  signal(SIGPIPE, SIG_IGN);
  zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
  connect_to(args[1], args[2], args[4]);
  set_up_session();
  puts("midway");
  write_through_the_kill();
  check_session();
  check_operations();
  check_multi();
  check_framing();
  OK(zookeeper_close(zk));
  puts("done");
}
