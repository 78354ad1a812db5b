/* peer_checkpoints.c: the checkpoints that a coordinator has published with its days, from any peer that has
 * them.  Nothing is verified here: a false one costs a range only time. */
#include "adapters/days/checkpoints.h"
#include "adapters/p2p/log_exchange.h"
#include "products/audit/heights/peers/peers.h"
#include "net/clock.h"

#include <errno.h>
#include <stdlib.h>

enum { TURN_MS = 50, ASKED_MAX = 32, LIST_MS = 3000, DIAL_MS = 3000, PIECE_MS = 30000 };

struct wanted_file {
    uint64_t next; /* of a checkpoint; 0: the list */
    uint64_t bytes_max;
    FILE *to;
    uint64_t end_ms; /* no request outlasts it */
    uint64_t asked[ASKED_MAX];
    size_t asked_cnt;
};

static bool was_asked(const struct wanted_file *w, const struct swarm_peer *peer)
{
    for (size_t i = 0; i < w->asked_cnt; i++)
        if (w->asked[i] == peer->id) return true;
    return false;
}

static bool receive_piece(struct peers *p, uint64_t id, const struct wanted_file *w, uint64_t offset)
{
    struct log_exchange *x = p->p2p->log;
    struct swarm_peer *peer = swarm_find_id(p->p2p->swarm, id);
    const uint64_t now = clock_ticks();
    if (!peer || now >= w->end_ms || options_stopped(p->options)) return false;
    log_ask_published(x, peer, w->next, offset,
                      w->end_ms - now < PIECE_MS ? (uint32_t)(w->end_ms - now) : PIECE_MS);
    while (x->piece_state == LOG_RUNNING) (void)p2p_turn(p->p2p, TURN_MS);
    return x->piece_state == LOG_COMPLETE;
}

static bool receive_file(struct peers *p, uint64_t id, const struct wanted_file *w)
{
    const struct dsdn_buffer *piece = &p->p2p->log->piece;
    if (fseek(w->to, 0, SEEK_SET) != 0) return false;
    for (uint64_t len = 0; receive_piece(p, id, w, len);) {
        len += piece->len;
        if (len > w->bytes_max || (piece->len && fwrite(piece->bytes, piece->len, 1, w->to) != 1)) break;
        if (piece->len < PUBLISHED_PIECE) return w->next ? len == w->bytes_max : len > 0;
    }
    return false;
}

/* Asks the connected peers that have not been asked.  A turn may remove any of them. */
static bool ask_each(struct peers *p, struct wanted_file *w)
{
    const struct swarm_peer *peer = NULL;
    while (w->asked_cnt < ASKED_MAX && (peer = swarm_next(p->p2p->swarm, peer))) {
        if (was_asked(w, peer)) continue;
        w->asked[w->asked_cnt++] = peer->id;
        if (receive_file(p, peer->id, w)) return true;
        peer = NULL;
    }
    return false;
}

bool peers_list_checkpoints(struct peers *p, struct dsdn_buffer *text)
{
    char *bytes = NULL;
    size_t len = 0;
    struct wanted_file w = {
        .bytes_max = DAYS_INDEX_MAX, .to = open_memstream(&bytes, &len), .end_ms = clock_ticks() + LIST_MS};
    if (!w.to) return false;
    bool found = ask_each(p, &w);
    found = fclose(w.to) == 0 && found && !dsdn_buffer_add(text, (const uint8_t *)bytes, len, NULL);
    free(bytes);
    return found;
}

int peers_download_checkpoint(struct peers *p, const struct days_checkpoint *checkpoint, FILE *to,
                              struct dsdn_error *error)
{
    struct wanted_file w = {
        .next = checkpoint->next, .bytes_max = checkpoint->bytes, .to = to, .end_ms = UINT64_MAX};
    for (const uint64_t end_ms = clock_ticks() + DIAL_MS; !ask_each(p, &w); (void)p2p_turn(p->p2p, TURN_MS)) {
        if (ferror(to)) return dsdn_fail_errno(error, errno, "cannot store the checkpoint");
        if (clock_ticks() >= end_ms) return dsdn_fail(error, DSDN_E_NOT_FOUND, "no peer sends it");
    }
    return DSDN_OK;
}
