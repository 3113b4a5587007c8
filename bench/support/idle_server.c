// idle_server.ts without a runtime, for `--limit`: the same frames, writes and flushes, straight on
// the system calls of Linux. What this server cannot reach is a limit of the machine and the load.
// It waits for its flushes when it is alone, and leaves them to a thread as a member.

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

enum { GET_DATA = 4, PING = 11, CLOSE_SESSION = -11 };
enum { REQUEST = 1, PROPOSAL = 2, ACK = 3, COMMIT = 4 };
enum { TXN_EXTRA = 44, REPLY_SIZE = 88, LARGE_REPLY_SIZE = 100092, LARGE_MARK = 'L' };
enum { BUFFER_SIZE = 1 << 17, QUEUE_SIZE = 1 << 14, RECORDS_SIZE = 1 << 22 };

typedef struct {
  int socket, received, unsent;
  bool is_member;
  long acked;
  char in[BUFFER_SIZE], out[BUFFER_SIZE];
} Link;

static char cfg[BUFFER_SIZE], records[RECORDS_SIZE];
static int sid = 1, poller, log_file, flush_asked, flush_done;
static bool is_alone;
static Link *leader, *followers[2], *dirty[QUEUE_SIZE], *watchers[QUEUE_SIZE];
static int follower_count, dirty_count, watcher_count;
// Our clients, once for each write; and the member whose client asked for each proposal.
static Link *writers[QUEUE_SIZE];
static int origins[QUEUE_SIZE];
static long asked, answered, logged, written, durable, committed, logged_bytes, written_bytes;

static long checked(long result, const char *doing) {
  if (result >= 0) return result;
  perror(doing);
  exit(1);
}

static void write_unsent(Link *link) {
  if (link->unsent > 0) send(link->socket, link->out, link->unsent, MSG_NOSIGNAL);
  link->unsent = 0;
}

// Queues a frame of `size` bytes in all, with zeros after its first two ints.
static void send_frame(Link *link, int size, int first, int second) {
  if (link->unsent == 0) dirty[dirty_count++] = link;
  if (link->unsent + size > BUFFER_SIZE) write_unsent(link);
  uint32_t head[] = {htonl(size - 4), htonl(first), htonl(second)};
  memcpy(memset(link->out + link->unsent, 0, size), head, sizeof head);
  link->unsent += size;
}

static void propose(int origin, int size) {
  logged_bytes += size;
  origins[logged++ % QUEUE_SIZE] = origin;
  for (int i = 0; i < follower_count; i++) send_frame(followers[i], size, PROPOSAL, origin);
}

static void commit(void) {
  for (int i = 0; i < follower_count; i++) send_frame(followers[i], 20, COMMIT, 0);
  while (watcher_count > 0) send_frame(watchers[--watcher_count], 41, -1, 0);
  if (origins[committed++ % QUEUE_SIZE] != sid) return;
  send_frame(writers[answered++ % QUEUE_SIZE], REPLY_SIZE, 1, 0);
}

static void commit_ready(void) {
  for (;;) {
    int votes = durable > committed;
    for (int i = 0; i < follower_count; i++) votes += followers[i]->acked > committed;
    if (votes < (is_alone ? 1 : 2)) return;
    commit();
  }
}

static void from_client(Link *link, int xid, int op, int size, const char *end) {
  if (op == GET_DATA && end[-1] == 1) watchers[watcher_count++] = link;
  if (xid == 0) {
    send_frame(link, 24, 0, 0);
  } else if (op == GET_DATA && end[-2] == LARGE_MARK) {
    send_frame(link, LARGE_REPLY_SIZE, 1, 0);
  } else if (op == GET_DATA || op == PING || op == CLOSE_SESSION) {
    send_frame(link, REPLY_SIZE, 1, 0);
  } else {
    writers[asked++ % QUEUE_SIZE] = link;
    if (leader == NULL) propose(sid, size + TXN_EXTRA);
    else send_frame(leader, size + TXN_EXTRA, REQUEST, sid);
  }
}

static void from_member(Link *link, int type, int origin, int size) {
  if (type == COMMIT) {
    commit();
  } else if (type == ACK) {
    link->acked++;
    commit_ready();
  } else {
    propose(origin, size);
  }
}

static int int_at(const char *bytes) {
  uint32_t word;
  memcpy(&word, bytes, sizeof word);
  return ntohl(word);
}

static void receive(Link *link) {
  int count = recv(link->socket, link->in + link->received, BUFFER_SIZE - link->received, 0);
  // Every frame is short, so it begins with a zero. A four-letter word does not.
  if (count <= 0 || link->in[0] != 0) {
    const char *mode = is_alone ? "standalone" : sid == 1 ? "leader" : "follower";
    if (count > 0) dprintf(link->socket, "Mode: %s\n", mode);
    close(link->socket);
    link->socket = -1; // the queues may still name the link, so it is not freed
    return;
  }
  char *at = link->in, *end = at + link->received + count;
  while (end - at >= 4 && end - at >= 4 + int_at(at)) {
    char *next = at + 4 + int_at(at);
    if (link->is_member) from_member(link, int_at(at + 4), int_at(at + 8), next - at);
    else from_client(link, int_at(at + 4), int_at(at + 8), next - at, next);
    at = next;
  }
  link->received = end - at;
  memmove(link->in, at, link->received);
}

static void flushed(void) {
  for (; durable < written; durable++) {
    if (leader != NULL) send_frame(leader, 20, ACK, 0);
  }
  if (leader == NULL) commit_ready();
}

static void end_turn(void) {
  for (int i = 0; i < dirty_count; i++) write_unsent(dirty[i]);
  dirty_count = 0;
  if (written > durable || logged == durable) return;
  written = logged;
  while (written_bytes < logged_bytes) {
    long size = MIN(logged_bytes - written_bytes, RECORDS_SIZE);
    written_bytes += checked(pwrite(log_file, records, size, written_bytes), "writing the log");
  }
  if (is_alone) {
    checked(fdatasync(log_file), "flushing the log");
    flushed();
    end_turn();
  } else {
    eventfd_write(flush_asked, 1);
  }
}

static void *flush_when_asked(void *unused) {
  for (eventfd_t count; eventfd_read(flush_asked, &count) == 0;) {
    checked(fdatasync(log_file), "flushing the log");
    eventfd_write(flush_done, 1);
  }
  return unused;
}

static void poll_for(int handle, uint32_t events, void *tag) {
  struct epoll_event event = {.events = events, .data.ptr = tag};
  checked(epoll_ctl(poller, EPOLL_CTL_ADD, handle, &event), "polling");
}

static Link *link_of(int socket, bool is_member) {
  Link *link = calloc(1, sizeof *link);
  link->socket = checked(socket, "accepting");
  link->is_member = is_member;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  poll_for(socket, EPOLLIN, link);
  return link;
}

static struct sockaddr_in address_of(const char *host, int port) {
  return (struct sockaddr_in){
    .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = inet_addr(host)};
}

static int listen_at(struct sockaddr_in address) {
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  checked(bind(listener, (void *)&address, sizeof address), "binding");
  checked(listen(listener, 4096), "listening");
  return listener;
}

static void join_members(struct sockaddr_in address) {
  if (sid == 1) {
    int listener = listen_at(address);
    while (follower_count < 2) followers[follower_count++] = link_of(accept(listener, 0, 0), true);
  }
  while (sid != 1 && leader == NULL) {
    usleep(20000);
    int dialled = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(dialled, (void *)&address, sizeof address) == 0) leader = link_of(dialled, true);
    else close(dialled);
  }
  flush_asked = eventfd(0, 0);
  flush_done = eventfd(0, 0);
  poll_for(flush_done, EPOLLIN | EPOLLET, &flush_done);
  pthread_t thread;
  pthread_create(&thread, NULL, flush_when_asked, NULL);
}

// `key` ends with its equals sign. The value is empty if zoo.cfg lacks the key.
static char *setting(const char *key) {
  const char *line = strstr(cfg, key), *value = line == NULL ? "" : line + strlen(key);
  return strndup(value, strcspn(value, "\n"));
}

int main(int argc, char **argv) {
  checked(read(open(argv[argc - 1], O_RDONLY), cfg, sizeof cfg - 1), "reading zoo.cfg");
  checked(chdir(setting("dataDir=")), "entering dataDir");
  log_file = checked(creat("log", 0644), "creating the log");
  checked(ftruncate(log_file, 1L << 34), "padding the log");
  memset(records, 1, sizeof records);
  poller = epoll_create1(0);

  char *host = strtok(setting("server.1="), ":");
  is_alone = host == NULL;
  if (is_alone) {
    host = setting("clientPortAddress=");
  } else {
    char myid[8] = "";
    checked(read(open("myid", O_RDONLY), myid, sizeof myid - 1), "reading myid");
    sid = atoi(myid);
    join_members(address_of(host, atoi(strtok(NULL, ":"))));
  }
  int listener = listen_at(address_of(host, atoi(setting("clientPort="))));
  poll_for(listener, EPOLLIN, &listener);

  for (;;) {
    struct epoll_event events[1024];
    int count = epoll_wait(poller, events, 1024, -1);
    for (int i = 0; i < count; i++) {
      void *tag = events[i].data.ptr;
      if (tag == &listener) link_of(accept(listener, 0, 0), false);
      else if (tag == &flush_done) flushed();
      else receive(tag);
    }
    end_turn();
  }
}
