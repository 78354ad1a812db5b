#include "net/rpc/resolve.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct dsdn_resolve {
    atomic_int owners; /* we, and the thread */
    atomic_bool over;
    int fd, code; /* code: of getaddrinfo */
    char host[256], port[8];
    struct addrinfo *found;
};

bool dsdn_resolve_split(const char *address, char host[256], char port[8])
{
    const char *colon = strrchr(address, ':');
    size_t len = colon ? (size_t)(colon - address) : 0;
    bool brackets = len >= 2 && address[0] == '[' && colon[-1] == ']';
    if (!colon || len >= 256 || strlen(colon + 1) >= 8 ||
        strspn(colon + 1, "0123456789") != strlen(colon + 1) || !colon[1] || strtoul(colon + 1, NULL, 10) > UINT16_MAX)
        return false;
    snprintf(host, 256, "%.*s", (int)(brackets ? len - 2 : len), address + brackets);
    snprintf(port, 8, "%s", colon + 1);
    return true;
}

static void ask(struct dsdn_resolve *r, int flags)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV | flags};
    r->code = getaddrinfo(r->host, r->port, &hints, &r->found);
}

void dsdn_resolve_free(struct dsdn_resolve *r)
{
    if (!r || atomic_fetch_sub(&r->owners, 1) > 1) return;
    if (r->found) freeaddrinfo(r->found);
    if (r->fd >= 0) close(r->fd);
    free(r);
}

static void *work(void *self)
{
    struct dsdn_resolve *r = self;
    ask(r, 0);
    r->over = true;
    (void)eventfd_write(r->fd, 1);
    dsdn_resolve_free(r);
    return NULL;
}

int dsdn_resolve_new(const char *address, struct dsdn_resolve **out, struct dsdn_error *error)
{
    pthread_t thread;
    struct dsdn_resolve *r = calloc(1, sizeof *r);
    *out = NULL;
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an address");
    r->owners = 1;
    r->fd = -1;
    if (!dsdn_resolve_split(address, r->host, r->port)) {
        dsdn_resolve_free(r);
        return dsdn_fail(error, DSDN_E_USAGE, "\"%.80s\" is not a valid HOST:PORT with a port up to 65535", address);
    }
    ask(r, AI_NUMERICHOST);
    r->over = !r->code;
    *out = r;
    if (r->over) return DSDN_OK;
    r->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    r->owners = 2;
    if (r->fd >= 0 && pthread_create(&thread, NULL, work, r) == 0) {
        pthread_detach(thread);
        return DSDN_OK;
    }
    r->owners = 1;
    dsdn_resolve_free(r);
    *out = NULL;
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "cannot start a thread to resolve a host name");
}

bool dsdn_resolve_over(const struct dsdn_resolve *r, const struct addrinfo **found, const char **why)
{
    if (!r->over) return false;
    *found = r->found;
    *why = r->found ? NULL : gai_strerror(r->code);
    return true;
}

int dsdn_resolve_fd(const struct dsdn_resolve *r)
{
    return r->fd;
}
