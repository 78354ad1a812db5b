#include "sinks/transfer/kept_sessions.h"

#include "sinks/transfer/client_private.h"

#include <sodium.h>
#include <stdlib.h>

/* Since its HELLO.  Deadlines rest on what that said of the node's clock. */
enum { SESSION_AGE_MAX_MS = 60000 };

struct kept_sessions {
    uint8_t key[32];
    bool has_vouched;
    uint32_t cnt;
    struct peer peers[]; /* only what the greeting has set */
};

static void move_session(struct peer *from, struct peer *to)
{
    memcpy(to->node, from->node, sizeof to->node);
    to->session = from->session;
    to->has_midstates = from->has_midstates;
    to->has_tails = from->has_tails;
    to->trip_ms = from->trip_ms;
    dsdn_session_end(&from->session);
}

void kept_sessions_take(struct kept_sessions **place, struct dsdn_client *from)
{
    kept_sessions_free(*place);
    struct kept_sessions *kept = *place = calloc(1, sizeof *kept + from->peer_cnt * sizeof *kept->peers);
    if (!kept) return;
    memcpy(kept->key, from->key->public_key, sizeof kept->key);
    kept->has_vouched = from->has_vouched;
    for (uint32_t i = 0; i < from->peer_cnt; i++) {
        if (from->peers[i].session.state != DSDN_SESSION_READY) continue;
        move_session(&from->peers[i], &kept->peers[kept->cnt++]);
        dsdn_client_forget(from, i);
    }
}

static void give(struct kept_sessions *kept, struct dsdn_client *to, uint64_t now_ms)
{
    to->has_vouched |= kept->has_vouched; /* so that nodes learn it if nobody pays any more */
    for (struct peer *p = kept->peers; p < kept->peers + kept->cnt; p++) {
        if (now_ms - p->session.hello_ms > SESSION_AGE_MAX_MS) continue;
        const int at = dsdn_client_peer(to, p->node);
        if (at != NO_PEER && to->peers[at].session.state == DSDN_SESSION_NONE)
            move_session(p, &to->peers[at]);
    }
}

void kept_sessions_give(struct kept_sessions **place, struct dsdn_client *to, uint64_t now_ms)
{
    if (*place && dsdn_equal32((*place)->key, to->key->public_key)) give(*place, to, now_ms);
    kept_sessions_free(*place);
    *place = NULL;
}

void kept_sessions_free(struct kept_sessions *kept)
{
    if (kept) sodium_memzero(kept->peers, kept->cnt * sizeof *kept->peers);
    free(kept);
}
