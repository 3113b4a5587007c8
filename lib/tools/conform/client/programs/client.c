// Drives ZooKeeper's C client for `zkpeer conform client`: commands on standard input, JSON lines
// out. Arguments: the servers and the session timeout in milliseconds.

#define _GNU_SOURCE
#define THREADED
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zookeeper/zookeeper.h>

#define PARTS_MAX 16

struct multi {
    int to, count;
    zoo_op_t parts[PARTS_MAX];
    zoo_op_result_t results[PARTS_MAX];
    char made[PARTS_MAX][256];
};

static zhandle_t *client;

// One call prints a whole line, so lines of several threads do not mix.
static void say(const char *format, ...) {
    va_list values;
    va_start(values, format);
    vprintf(format, values);
    va_end(values);
    fflush(stdout);
}

static void changed(zhandle_t *zh, int type, int state, const char *path, void *context) {
    (void)zh, (void)path, (void)context;
    if (type != ZOO_SESSION_EVENT) return;
    const char *name = state == ZOO_CONNECTED_STATE         ? "connected"
                       : state == ZOO_EXPIRED_SESSION_STATE ? "expired"
                       : state == ZOO_AUTH_FAILED_STATE     ? "authFailed"
                                                            : "disconnected";
    say("{\"state\":\"%s\"}\n", name);
}

static void fired(zhandle_t *zh, int type, int state, const char *path, void *context) {
    (void)zh, (void)state, (void)context;
    if (type != ZOO_SESSION_EVENT) say("{\"event\":%d,\"path\":\"%s\"}\n", type, path);
}

static int to_of(const void *data) { return (int)(intptr_t)data; }

static void failed(int to, int rc) { say("{\"to\":%d,\"error\":%d}\n", to, rc); }

static void done(int rc, const void *data) {
    if (rc != ZOK) failed(to_of(data), rc);
    else say("{\"to\":%d}\n", to_of(data));
}

static void created(int rc, const char *path, const void *data) {
    if (rc != ZOK) failed(to_of(data), rc);
    else say("{\"to\":%d,\"path\":\"%s\"}\n", to_of(data), path);
}

static void got(int rc, const char *value, int length, const struct Stat *stat, const void *data) {
    (void)stat;
    if (rc != ZOK) failed(to_of(data), rc);
    else say("{\"to\":%d,\"data\":\"%.*s\"}\n", to_of(data), length < 0 ? 0 : length, value);
}

static void changed_data(int rc, const struct Stat *stat, const void *data) {
    if (rc != ZOK) failed(to_of(data), rc);
    else say("{\"to\":%d,\"version\":%d}\n", to_of(data), stat->version);
}

static void found(int rc, const struct Stat *stat, const void *data) {
    (void)stat;
    if (rc != ZOK && rc != ZNONODE) failed(to_of(data), rc);
    else say("{\"to\":%d,\"exists\":%s}\n", to_of(data), rc == ZOK ? "true" : "false");
}

static void listed(int rc, const struct String_vector *names, const void *data) {
    if (rc != ZOK) return failed(to_of(data), rc);
    char list[4096] = "";
    size_t used = 0;
    for (int i = 0; i < names->count && used < sizeof list; i++)
        used += snprintf(list + used, sizeof list - used, "%s\"%s\"", i ? "," : "", names->data[i]);
    say("{\"to\":%d,\"children\":[%s]}\n", to_of(data), list);
}

static void committed(int rc, const void *data) {
    const struct multi *multi = data;
    (void)rc;
    char list[1024] = "";
    size_t used = 0;
    for (int i = 0; i < multi->count; i++)
        used += snprintf(list + used, sizeof list - used, "%s%d", i ? "," : "", multi->results[i].err);
    say("{\"to\":%d,\"errors\":[%s]}\n", multi->to, list);
}

// The words stay in memory: the library keeps pointers to them until the answer has come.
static int start_multi(int to, char *words) {
    struct multi *multi = calloc(1, sizeof *multi);
    multi->to = to;
    for (char *word = strtok(words, " "); word && multi->count < PARTS_MAX; word = strtok(NULL, " ")) {
        int at = multi->count++;
        char *path = strdup(strchr(word, ':') + 1);
        if (strncmp(word, "create:", 7) == 0)
            zoo_create_op_init(&multi->parts[at], path, "", 0, &ZOO_OPEN_ACL_UNSAFE, 0,
                               multi->made[at], sizeof multi->made[at]);
        else
            zoo_delete_op_init(&multi->parts[at], path, -1);
    }
    return zoo_amulti(client, multi->count, multi->parts, multi->results, committed, multi);
}

// Starts a request. Returns its error code; 1: there is no such command.
static int start(int to, const char *verb, char *words) {
    const void *data = (void *)(intptr_t)to;
    if (strcmp(verb, "multi") == 0) return start_multi(to, words);
    char *path = words;
    char *more = strchr(words, ' ');
    if (more) *more++ = '\0';
    else more = "";
    watcher_fn watcher = strcmp(more, "watch") == 0 ? fired : NULL;
    int length = (int)strlen(more);
    if (strcmp(verb, "create") == 0)
        return zoo_acreate(client, path, more, length, &ZOO_OPEN_ACL_UNSAFE, 0, created, data);
    if (strcmp(verb, "delete") == 0) return zoo_adelete(client, path, -1, done, data);
    if (strcmp(verb, "exists") == 0) return zoo_awexists(client, path, watcher, NULL, found, data);
    if (strcmp(verb, "get") == 0) return zoo_awget(client, path, watcher, NULL, got, data);
    if (strcmp(verb, "set") == 0)
        return zoo_aset(client, path, more, length, -1, changed_data, data);
    if (strcmp(verb, "children") == 0)
        return zoo_awget_children(client, path, watcher, NULL, listed, data);
    if (strcmp(verb, "auth") == 0) return zoo_add_auth(client, path, more, length, done, data);
    if (strcmp(verb, "close") == 0) {
        zookeeper_close(client);
        done(ZOK, data);
        return ZOK;
    }
    return 1;
}

int main(int count, char **arguments) {
    if (count < 3) return 2;
    zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
    client = zookeeper_init(arguments[1], changed, atoi(arguments[2]), NULL, NULL, 0);
    if (!client) return perror("zookeeper_init"), 1;
    char *line = NULL;
    size_t room = 0;
    for (ssize_t length; (length = getline(&line, &room, stdin)) > 0;) {
        line[strcspn(line, "\n")] = '\0';
        char verb[16], *words;
        int to = 0, at = 0;
        if (sscanf(line, "%d %15s %n", &to, verb, &at) < 2) return 2;
        words = line + at;
        int rc = start(to, verb, words);
        if (rc == 1) say("{\"to\":%d,\"unknown\":true}\n", to);
        else if (rc != ZOK) failed(to, rc);
    }
    _Exit(0);
}
