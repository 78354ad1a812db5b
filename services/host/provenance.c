#include "services/host/provenance.h"

#include "services/host/light_host.h"

enum { HASHED_ROWS_MAX = 20000 }; /* for one request, which anybody may send: the loop waits meanwhile */

static void put_reference(const struct follower *f, uint64_t sequence, struct dsdn_text *t)
{
    struct dsdn_index *index = f->light ? NULL : dsdn_store_index(dsdn_follow_store(f->follow));
    struct dsdn_da_reference place;
    size_t cnt = 0;
    if (!index || dsdn_index_references(index, sequence, &place, 1, &cnt, NULL) || !cnt) return;
    dsdn_text_member_u64(t, "da_source", place.source);
    dsdn_text_member_u64(t, "da_height", place.height);
    dsdn_text_member_hex(t, "da_commitment", place.commitment, 32);
}

/* Only the newest batch has its header in the state.  The others are not read, since anybody may ask. */
static void put_batch(const struct follower *f, const struct dsdn_follow_status *log, const char *key,
                      uint64_t sequence, struct dsdn_text *t)
{
    const struct dsdn_sys_row_head *head = dsdn_head(follower_state(f));
    dsdn_text_key(t, key);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "sequence", sequence);
    dsdn_text_member_string(t, "finality",
                            sequence < log->settled    ? "settled"
                            : sequence < log->included ? "included"
                                                       : "provisional");
    if (sequence + 1 == head->sequence) {
        dsdn_text_member_hex(t, "hash", head->batch_hash, 32);
        dsdn_text_member_u64(t, "time_ms", head->time_ms);
        dsdn_text_member_u64(t, "da_origin", head->origin_height);
    }
    put_reference(f, sequence, t);
    dsdn_text_close(t, '}');
}

static bool root_is_cheap(const struct dsdn_state *s)
{
    uint64_t rows = 0;
    for (const struct dsdn_table *t = s->tables; t < s->tables + s->table_cnt; t++)
        rows += t->tree ? t->dirty_cnt : t->live_cnt;
    return rows <= HASHED_ROWS_MAX;
}

static void put_checkpoint(const struct follower *f, uint64_t next, struct dsdn_text *t)
{
    uint64_t sequence;
    uint8_t root[32];
    if (f->light || !dsdn_follow_attestable(f->follow, &sequence, root) || sequence >= next) return;
    dsdn_text_key(t, "checkpoint");
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "sequence", sequence);
    dsdn_text_member_hex(t, "root", root, 32);
    dsdn_text_close(t, '}');
}

static void put_root(const struct follower *f, struct dsdn_text *t)
{
    struct dsdn_roots roots;
    if (f->light && light_is_consistent(f)) dsdn_text_member_hex(t, "state_root", light_root(f->light), 32);
    if (!f->light && !f->lent && root_is_cheap(follower_state(f)) &&
        !dsdn_engine_root(dsdn_follow_engine(f->follow), 1, &roots, NULL))
        dsdn_text_member_hex(t, "state_root", roots.state, 32);
}

static void put_network(const struct host *h, struct dsdn_text *t)
{
    const struct dsdn_genesis *g = &h->follower.genesis;
    const uint8_t *hash = dsdn_zero32(g->hash) ? h->peering.config.genesis : g->hash;
    dsdn_text_member_string(t, "service", h->service->name);
    if (!dsdn_zero32(hash)) dsdn_text_member_hex(t, "genesis", hash, 32);
    if (!g->event.da_chain_id.len) return;
    dsdn_text_key(t, "da_chain_id");
    dsdn_text_bytes(t, g->event.da_chain_id.bytes, g->event.da_chain_id.len);
    dsdn_text_member_hex(t, "da_namespace", g->event.da_namespace, DSDN_NAMESPACE_LEN);
}

void host_write_provenance(void *self, const struct dsdn_envelope *e, struct dsdn_text *t)
{
    const struct host *h = self;
    const struct follower *f = &h->follower;
    const bool can_read = !h->calling && (f->light ? !follower_behind(f) : f->follow != NULL);
    struct dsdn_follow_status log = h->log;
    if (can_read) follower_status(f, &log);
    const uint64_t newest = can_read ? dsdn_head(follower_state(f))->sequence : log.next;
    const uint64_t next = e->position ? *e->position : newest,
                   settled = log.settled < next ? log.settled : next;
    put_network(h, t);
    dsdn_text_member_u64(t, "next", next);
    dsdn_text_member_u64(t, "settled", settled);
    if (!can_read) return;
    if (next) put_batch(f, &log, "batch", next - 1, t);
    if (settled) put_batch(f, &log, "settled_batch", settled - 1, t);
    put_checkpoint(f, next, t);
    /* Keeping the trees up to date would slow down catching up. */
    if (e->level >= DSDN_LEVEL_PROOFS && next == newest && h->has_state) put_root(f, t);
}
