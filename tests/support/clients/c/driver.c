/* The driver of Apache's C client. tests/support/libraries/driver.ts has the protocol. */

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zookeeper/zookeeper.h>

enum { SESSIONS_MAX = 1024 };

struct request {
    int session, number;
};

static void told(zhandle_t *zh, int type, int state, const char *path, void *context) {
    (void)zh;
    int session = (int)(intptr_t)context;
    if (type == ZOO_CHANGED_EVENT) printf("%d event %s\n", session, path);
    else if (state == ZOO_CONNECTED_STATE) printf("%d connected\n", session);
    else if (state == ZOO_EXPIRED_SESSION_STATE) printf("%d expired\n", session);
    else printf("%d disconnected\n", session);
}

static void done(int code, const void *context) {
    const struct request *request = context;
    printf("%d %s %d\n", request->session, code == ZOK ? "ok" : "failed", request->number);
    free((void *)context);
}

static void taken(int code, const char *path, const void *context) {
    (void)path;
    done(code, context);
}

static void written(int code, const struct Stat *stat, const void *context) {
    (void)stat;
    done(code, context);
}

static void got(int code, const char *data, int size, const struct Stat *stat, const void *context) {
    (void)data, (void)size, (void)stat;
    done(code, context);
}

static int ask(zhandle_t *zh, const char *verb, const char *path, struct request *request) {
    if (strcmp(verb, "take") == 0) {
        return zoo_acreate(zh, path, "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_EPHEMERAL, taken, request);
    }
    if (strcmp(verb, "write") == 0) return zoo_aset(zh, path, "", 0, -1, written, request);
    return zoo_aget(zh, path, strcmp(verb, "watch") == 0, got, request);
}

int main(void) {
    static zhandle_t *sessions[SESSIONS_MAX];
    char verb[16], text[256];
    int session, number;
    setvbuf(stdout, NULL, _IOLBF, 0);
    zoo_set_debug_level(ZOO_LOG_LEVEL_WARN);
    while (scanf("%d %15s %d %255s", &session, verb, &number, text) == 4) {
        if (session >= SESSIONS_MAX) _exit(1);
        if (strcmp(verb, "open") == 0) {
            sessions[session] = zookeeper_init(text, told, number, NULL, (void *)(intptr_t)session, 0);
            continue;
        }
        struct request *request = malloc(sizeof *request);
        *request = (struct request){session, number};
        int code = ask(sessions[session], verb, text, request);
        if (code != ZOK) done(code, request);
    }
    _exit(0);
}
