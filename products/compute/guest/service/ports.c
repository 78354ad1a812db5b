/* ports.c: finds the port of a program, which may ignore $PORT. */
#include "products/compute/guest/service/service.h"

#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>

/* Another port may be that of a helper, such as a cache, while the server is still starting.  So it is taken
 * only after a while, and later still if it is bound to loopback. */
enum { LISTENERS_MAX = 256, PUBLIC_WAIT_MS = 300, LOOPBACK_WAIT_MS = 3000, WORD_DIGITS = 8 };

struct listeners {
    struct listener items[LISTENERS_MAX];
    size_t cnt;
};

/* `hex` is ADDRESS:PORT, with the address as 32-bit words in the machine's byte order. */
static struct listener listener_at(const char *hex)
{
    uint32_t words[4] = {0};
    size_t digits = strcspn(hex, ":"), cnt = digits / WORD_DIGITS;
    for (size_t i = 0; i < cnt && i < COUNT(words); i++) {
        char word[WORD_DIGITS + 1] = "";
        words[i] = (uint32_t)strtoul(memcpy(word, hex + i * WORD_DIGITS, WORD_DIGITS), NULL, 16);
    }
    struct listener l = {.port = (uint16_t)strtoul(hex + digits + 1, NULL, 16),
                         .on_all_addresses = strspn(hex, "0") == digits};
    /* Linux takes a connection to the wildcard address as one to loopback. */
    if (cnt == 1) {
        l.address.v4 =
            (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(l.port), .sin_addr = {words[0]}};
    } else {
        l.address.v6 = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = htons(l.port)};
        memcpy(&l.address.v6.sin6_addr, words, sizeof words);
    }
    return l;
}

/* The kernel lists listening sockets first. */
static void read_table(const char *path, struct listeners *all)
{
    char line[256], address[48], state[4];
    FILE *table = fopen(path, "re");
    if (!table) return;
    while (all->cnt < LISTENERS_MAX && fgets(line, sizeof line, table)) {
        if (sscanf(line, "%*s %47s %*s %3s", address, state) != 2 || !strchr(address, ':')) continue;
        if (strtoul(state, NULL, 16) != TCP_LISTEN) break;
        struct listener l = listener_at(address);
        if (l.port != PROXY_PORT) all->items[all->cnt++] = l;
    }
    (void)fclose(table);
}

static struct listener on_port(const struct listeners *all, uint16_t port)
{
    for (size_t i = 0; i < all->cnt; i++)
        if (all->items[i].port == port) return all->items[i];
    return (struct listener){0};
}

/* The only port that is bound to all addresses, or else the only port. */
static struct listener sole(const struct listeners *all)
{
    struct listener best = {0};
    for (size_t i = 0; i < all->cnt && !best.on_all_addresses; i++) best = all->items[i];
    for (size_t i = 0; i < all->cnt; i++)
        if (all->items[i].on_all_addresses == best.on_all_addresses && all->items[i].port != best.port)
            return (struct listener){0};
    return best;
}

static struct listener guess(struct port_search *search, const struct listeners *all)
{
    struct listener l = sole(all);
    if (l.port != search->candidate) search->candidate_ms = now_ms();
    search->candidate = l.port;
    if (l.port && now_ms() - search->candidate_ms >= (l.on_all_addresses ? PUBLIC_WAIT_MS : LOOPBACK_WAIT_MS))
        return l;
    return on_port(all, search->used);
}

struct listener ports_find(struct port_search *search)
{
    struct listeners all = {.cnt = 0};
    read_table("/proc/net/tcp", &all);
    read_table("/proc/net/tcp6", &all);
    struct listener l = on_port(&all, search->wanted);
    bool follows_port = search->used && search->used == search->wanted;
    if (!l.port && !follows_port) l = guess(search, &all);
    search->ambiguous = !l.port && !follows_port && all.cnt && !search->candidate;
    if (l.port) search->used = l.port;
    return l;
}
