// The load of sessions that each wait for one reply before they send the next request. For such
// work, a generator in a runtime needs as much processor time as the server, and limits the rate.
//
// Usage: waiting_load SESSIONS CONNECT REQUESTS CLOSE HOST PORT [HOST PORT ...]
// The three words in the middle are frames in hexadecimal. Each line of input is a number of
// requests for each session. It is answered by one line: the number of errors, the seconds, and for
// a lone session the milliseconds of each request. The end of the input closes the sessions.

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>

enum { REPLY_MAX = 4096, ERROR_AT = 16, EVENTS_MAX = 1024 };

typedef struct {
  char *bytes;
  int size;
} Frames;

typedef struct {
  int socket, received, next, left;
  char in[REPLY_MAX];
} Session;

static void check(bool is_right, const char *doing) {
  if (is_right) return;
  fprintf(stderr, "waiting_load: %s failed\n", doing);
  exit(1);
}

static double seconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec + now.tv_nsec / 1e9;
}

static int int_at(const char *bytes) {
  uint32_t word;
  memcpy(&word, bytes, sizeof word);
  return ntohl(word);
}

static Frames frames_of(const char *digits) {
  Frames frames = {malloc(strlen(digits) / 2), strlen(digits) / 2};
  for (int i = 0; i < frames.size; i++) sscanf(digits + 2 * i, "%2hhx", frames.bytes + i);
  return frames;
}

// Where the frame after the one at this offset begins. The first follows the last.
static int after(Frames frames, int at) {
  return (at + 4 + int_at(frames.bytes + at)) % frames.size;
}

// Sends the frames in turn, one for each call.
static void ask(Session *session, Frames frames) {
  const char *frame = frames.bytes + session->next;
  int size = 4 + int_at(frame);
  check(send(session->socket, frame, size, MSG_NOSIGNAL) == size, "sending");
  session->next = after(frames, session->next);
}

// Reads once. True when the reply is whole.
static bool receive(Session *session) {
  char *end = session->in + session->received;
  int count = recv(session->socket, end, REPLY_MAX - session->received, 0);
  check(count > 0, "reading a reply");
  session->received += count;
  if (session->received < 4 || session->received < 4 + int_at(session->in)) return false;
  check(session->received == 4 + int_at(session->in), "getting one reply for one request");
  session->received = 0;
  return true;
}

static void exchange(Session *session, Frames frame) {
  session->next = 0;
  ask(session, frame);
  while (!receive(session)) continue;
}

static void dial(Session *session, const char *host, const char *port) {
  struct sockaddr_in address = {
    .sin_family = AF_INET, .sin_port = htons(atoi(port)), .sin_addr.s_addr = inet_addr(host)};
  session->socket = socket(AF_INET, SOCK_STREAM, 0);
  check(connect(session->socket, (void *)&address, sizeof address) == 0, "connecting");
  setsockopt(session->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
}

static void round_of(Session *sessions, int count, int poller, Frames requests, int each) {
  double *times = malloc((each + 1) * sizeof *times);
  int errors = 0, working = count;
  times[0] = seconds();
  for (int i = 0; i < count; i++) {
    sessions[i].left = each;
    ask(&sessions[i], requests);
  }
  while (working > 0) {
    struct epoll_event events[EVENTS_MAX];
    int ready = epoll_wait(poller, events, EVENTS_MAX, -1);
    for (int i = 0; i < ready; i++) {
      Session *session = events[i].data.ptr;
      if (!receive(session)) continue;
      errors += int_at(session->in + ERROR_AT) != 0;
      session->left -= 1;
      if (count == 1) times[each - session->left] = seconds();
      if (session->left > 0) ask(session, requests);
      else working -= 1;
    }
  }
  printf("%d %f", errors, seconds() - times[0]);
  for (int i = 0; count == 1 && i < each; i++) printf(" %f", 1000 * (times[i + 1] - times[i]));
  printf("\n");
  fflush(stdout);
  free(times);
}

int main(int argc, char **argv) {
  check(argc >= 7, "reading the arguments");
  int count = atoi(argv[1]), targets = (argc - 5) / 2, poller = epoll_create1(0);
  Frames connecting = frames_of(argv[2]), requests = frames_of(argv[3]);
  Frames closing = frames_of(argv[4]);
  Session *sessions = calloc(count, sizeof *sessions);
  for (int i = 0; i < count; i++) {
    char **target = argv + 5 + 2 * (i % targets);
    dial(&sessions[i], target[0], target[1]);
    exchange(&sessions[i], connecting);
    // Each session begins with another request, so that they do not all write at the same time.
    if (i > 0) sessions[i].next = after(requests, sessions[i - 1].next);
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = &sessions[i]};
    check(epoll_ctl(poller, EPOLL_CTL_ADD, sessions[i].socket, &event) == 0, "polling");
  }
  printf("ready\n");
  fflush(stdout);
  for (int each; scanf("%d", &each) == 1;) round_of(sessions, count, poller, requests, each);
  for (int i = 0; i < count; i++) exchange(&sessions[i], closing);
  return 0;
}
