#include "services/host/p2p/genesis.h"

#include "adapters/p2p/genesis_exchange.h"
#include "net/clock.h"
#include "services/host/follower.h"

#include <stdio.h>
#include <stdlib.h>

enum { PATH_CAP = 4200, TURN_MS = 50, ENDS_SHOWN = 3, TRIED_CAP = 400 };

struct p2p_genesis {
    struct genesis_exchange exchange;
    struct dsdn_genesis given; /* bytes is NULL: none */
    bool looked;               /* for DATA/genesis.json */
};

static bool is_ours(const struct p2p *p, const struct dsdn_genesis *genesis)
{
    return dsdn_zero32(p->options.genesis) || dsdn_equal32(p->options.genesis, genesis->hash);
}

static void load(struct p2p *p)
{
    struct dsdn_genesis genesis;
    char path[PATH_CAP];
    p->genesis->looked = true;
    (void)snprintf(path, sizeof path, "%s/genesis.json", p->options.dir);
    if (dsdn_genesis_load(&genesis, &dsdn_io_system, path, NULL)) return;
    (void)p2p_serve_genesis(p, &genesis, NULL);
    dsdn_genesis_free(&genesis);
}

static struct dsdn_view own(void *self)
{
    struct p2p *p = self;
    if (!p->follower && p->options.dir && !p->genesis->given.bytes && !p->genesis->looked) load(p);
    const struct dsdn_genesis *genesis = p->follower ? &p->follower->genesis : &p->genesis->given;
    return (struct dsdn_view){genesis->bytes, genesis->len};
}

int p2p_serve_genesis(struct p2p *p, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    struct dsdn_genesis copy;
    if (!is_ours(p, genesis)) return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "the genesis is not that of the network to join");
    int rc = dsdn_genesis_decode(&copy, genesis->bytes, genesis->len, error);
    if (rc) return rc;
    dsdn_genesis_free(&p->genesis->given);
    p->genesis->given = copy;
    return DSDN_OK;
}

/* The newest attempts, one for each address. */
static void describe_attempts(const struct swarm *s, char text[TRIED_CAP])
{
    const struct swarm_end *shown[ENDS_SHOWN], *end;
    for (uint32_t i = 0, cnt = 0; cnt < ENDS_SHOWN && (end = swarm_ended(s, i)); i++) {
        char address[IP_TEXT_CAP];
        bool skipped = !end->outbound;
        for (uint32_t k = 0; k < cnt; k++) skipped |= ip_equal(&shown[k]->address, &end->address);
        if (skipped) continue;
        shown[cnt++] = end;
        size_t len = strlen(text);
        (void)snprintf(text + len, TRIED_CAP - len, "; %s: %s", ip_format(&end->address, address),
                       *end->text ? end->text : bye_reason_name(end->reason));
    }
}

static int explain(const struct p2p *p, uint32_t timeout_ms, struct dsdn_error *error)
{
    const struct dsdn_error *failure = &p->genesis->exchange.failure;
    char tried[TRIED_CAP] = "";
    if (failure->code && failure->code != DSDN_E_WRONG_GENESIS) (void)snprintf(tried, sizeof tried, "; %.200s", failure->message);
    describe_attempts(p->swarm, tried);
    const char *otherwise = swarm_count(p->swarm)             ? "; no connected peer has it"
                            : swarm_counters(p->swarm)->dials ? "; no peer has responded"
                                                              : "; no peer's address is known";
    return dsdn_fail(error, DSDN_E_IO, "no peer sent the genesis within %u s%s", (timeout_ms + 999) / 1000, *tried ? tried : otherwise);
}

int p2p_fetch_genesis(struct p2p *p, uint32_t timeout_ms, const volatile sig_atomic_t *stopped, struct dsdn_genesis *genesis,
                      struct dsdn_error *error)
{
    struct genesis_exchange *g = &p->genesis->exchange;
    int rc = DSDN_OK;
    genesis_want(g, p->options.genesis);
    for (uint64_t end_ms = clock_ticks() + timeout_ms; !rc && !g->found.bytes;) {
        if (stopped && __atomic_load_n(stopped, __ATOMIC_RELAXED))
            rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped while the genesis was being fetched");
        else if (clock_ticks() >= end_ms)
            rc = explain(p, timeout_ms, error);
        else
            (void)p2p_turn(p, TURN_MS);
    }
    g->wanted = false;
    p->genesis->looked = false; /* the caller saves it */
    if (!rc) *genesis = g->found;
    g->found = (struct dsdn_genesis){.bytes = NULL};
    return rc;
}

static int open_genesis(struct p2p *p, struct dsdn_error *error)
{
    p->genesis = calloc(1, sizeof *p->genesis);
    if (!p->genesis) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to serve the genesis");
    p->genesis->exchange = (struct genesis_exchange){.swarm = p->swarm, .own = own, .self = p};
    return swarm_add(p->swarm, &genesis_protocol, &p->genesis->exchange, error);
}

static void close_genesis(struct p2p *p)
{
    if (!p->genesis) return;
    swarm_remove(p->swarm, &genesis_protocol);
    dsdn_genesis_free(&p->genesis->given);
    free(p->genesis);
}

const struct p2p_part genesis_part = {open_genesis, close_genesis};
