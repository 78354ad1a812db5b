#include "roles/authority/pieces.h"

#include "roles/storage/spread.h"
#include "roles/storage/stripe.h"

void dsdn_pieces_sort(const struct dsdn_state *s, uint32_t *chunks, uint32_t cnt)
{
    for (uint32_t done = 0; done < cnt;) {
        struct dsdn_stripe stripe;
        if (!dsdn_stripe_of(s, chunks[done], &stripe)) {
            done++;
            continue;
        }
        for (uint32_t row = 0; row < stripe.n; row++) {
            uint32_t at = done;
            while (at < cnt && chunks[at] != stripe.piece[row]) at++;
            if (at == cnt) continue;
            memmove(chunks + done + 1, chunks + done, (at - done) * sizeof *chunks);
            chunks[done++] = stripe.piece[row];
        }
    }
}

bool dsdn_piece_waits(struct dsdn_pieces *p, const struct dsdn_state *s, uint32_t chunk, bool probed)
{
    struct dsdn_stripe stripe;
    if (!dsdn_stripe_of(s, chunk, &stripe)) return false;
    if (probed) p->waiting = chunk;
    for (uint32_t row = 0; p->waiting != DSDN_NO_ROW && row <= stripe.row; row++)
        if (stripe.piece[row] == p->waiting) return true;
    return false;
}

void dsdn_pieces_note(struct dsdn_pieces *p, const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    if (dsdn_chunk_is_piece(s, chunk)) p->list[p->cnt++] = (struct dsdn_piece_assignment){chunk, node};
}

void dsdn_pieces_replan(const struct dsdn_pieces *p, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                        struct dsdn_placement *plan)
{
    struct dsdn_stripe stripe;
    uint32_t nodes[DSDN_STRIPE_MAX], cnt = 0;
    if (!p->cnt || !dsdn_stripe_of(s, chunk, &stripe)) return;
    for (uint32_t i = 0; i < p->cnt && cnt < DSDN_STRIPE_MAX; i++) {
        uint8_t row = dsdn_chunk_at(s, p->list[i].chunk)->ec_row;
        if (row < stripe.n && stripe.piece[row] == p->list[i].chunk) nodes[cnt++] = p->list[i].node;
    }
    if (cnt) dsdn_spread_plan(s, time_ms, chunk, plan->cnt, nodes, cnt, plan);
}

bool dsdn_piece_blocked(const struct dsdn_state *s, uint32_t chunk, uint32_t ring_nodes)
{
    struct dsdn_stripe stripe;
    uint32_t nodes[DSDN_STRIPE_NODES], taken = 0;
    if (ring_nodes > DSDN_STRIPE_NODES || !dsdn_stripe_of(s, chunk, &stripe)) return false;
    for (uint32_t i = dsdn_stripe_nodes(s, &stripe, nodes); i--;) taken += dsdn_node_at(s, nodes[i])->on_ring == 1;
    return taken >= ring_nodes;
}

uint64_t dsdn_piece_rebuild_bytes(const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    return !k->live_cnt && dsdn_piece_rebuildable(s, chunk) ? (uint64_t)k->size * k->ec_k : 0;
}
