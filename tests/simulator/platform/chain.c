/* chain.c: the simulated Celestia chain: mempool, blocks and pruning. */
#include "tests/simulator/platform/chain.h"

#include "roles/dsdn.h"

enum { FIRST_BLOCKS = 10 };

struct block {
    uint64_t time_ms;
    struct transaction *transactions;
};

struct celestia celestia;
static struct block *blocks; /* by height */
static uint64_t block_cap;
static struct transaction *mempool;
static struct timer producer;

static void free_transactions(struct transaction **list)
{
    for (struct transaction *t; (t = *list); free(t)) *list = t->next;
}

static struct block *add_block(uint64_t time_ms)
{
    if (++celestia.height >= block_cap) {
        block_cap = 2 * block_cap + 1024;
        blocks = sim_realloc(blocks, block_cap * sizeof *blocks);
    }
    blocks[celestia.height] = (struct block){time_ms, NULL};
    while (time_ms - blocks[celestia.tail].time_ms > celestia.retention_ms) free_transactions(&blocks[celestia.tail++].transactions);
    return &blocks[celestia.height];
}

/* A batch that is empty or holds only heartbeats and reports gives no follower anything to do. */
static bool is_routine(const struct dsdn_da_blob *blob)
{
    struct dsdn_batch batch;
    struct dsdn_bundle bundle;
    struct dsdn_frame frame;
    if (dsdn_batch_decode(blob->bytes, blob->len, &batch, NULL)) return false;
    for (const uint8_t *at = batch.body, *end = at + batch.header.body_len; at < end;) {
        if (dsdn_bundle_next(batch.body, &at, end, &bundle, NULL) || bundle.event_count != 1) return false;
        const uint8_t *event = bundle.events;
        if (dsdn_frame_next(batch.body, &event, at, &frame, NULL)) return false;
        const struct dsdn_event_desc *events = dsdn_catalogue.events->events;
        if (frame.type != events[dsdn_EVENT_node_heartbeat].type &&
            frame.type != events[dsdn_EVENT_validator_reported].type)
            return false;
    }
    return true;
}

static void produce(struct timer *timer)
{
    bool eventful = false;
    timer_set(timer, sim.now_ms + CELESTIA_BLOCK_MS);
    if (celestia.halted) return;
    struct transaction **end = &add_block(sim.epoch_ms + sim.now_ms)->transactions;
    for (struct transaction **link = &mempool, *t; (t = *link);) {
        if (t->due_height > celestia.height) {
            link = &t->next;
            continue;
        }
        *link = t->next;
        t->next = NULL;
        *end = t;
        end = &t->next;
        for (uint32_t i = 0; i < t->cnt; i++) eventful |= !is_routine(&t->blobs[i]);
        if (t->included) t->included(t->sender, celestia.height);
    }
    proofs_add(blocks[celestia.height].time_ms, blocks[celestia.height].transactions);
    if (eventful) celestia_alert_readers();
}

void celestia_begin(void)
{
    celestia = (struct celestia){.tail = 1, .retention_ms = DSDN_PRIMARY_PERIOD * SECOND};
    for (uint64_t i = FIRST_BLOCKS; i-- > 0;) add_block(sim.epoch_ms - i * CELESTIA_BLOCK_MS);
    producer.fire = produce;
    timer_set(&producer, CELESTIA_BLOCK_MS);
}

void celestia_use_proofs(const uint8_t *ns)
{
    proofs_begin(ns);
    for (uint64_t height = 1; height <= celestia.height; height++) proofs_add(blocks[height].time_ms, blocks[height].transactions);
}

void celestia_end(void)
{
    proofs_end();
    timer_cancel(&producer);
    free_transactions(&mempool);
    for (uint64_t height = celestia.tail; height <= celestia.height; height++) free_transactions(&blocks[height].transactions);
}

void celestia_header(uint64_t height, uint64_t *time_ms, uint8_t hash[32])
{
    *time_ms = blocks[height].time_ms;
    for (size_t i = 0; i < 4; i++) dsdn_store64(hash + 8 * i, random_mix(4 * height + i));
    if (height && proofs_at(height)) memcpy(hash, proofs_at(height)->hash, 32);
}

const struct transaction *chain_transactions(uint64_t height)
{
    return blocks[height].transactions;
}

struct transaction *chain_transaction_new(const uint8_t *ns, const struct dsdn_view *blobs, uint32_t cnt)
{
    size_t len = sizeof(struct transaction) + cnt * sizeof(struct dsdn_da_blob);
    for (uint32_t i = 0; i < cnt; i++) len += blobs[i].len;
    struct transaction *t = sim_alloc(len);
    uint8_t *bytes = (uint8_t *)(t->blobs + cnt);
    memcpy(t->ns, ns, DSDN_NAMESPACE_LEN);
    t->cnt = cnt;
    for (uint32_t i = 0; i < cnt; bytes += blobs[i++].len) {
        t->blobs[i] = (struct dsdn_da_blob){.bytes = memcpy(bytes, blobs[i].bytes, blobs[i].len), .len = blobs[i].len};
        proofs_commit(ns, &t->blobs[i]);
    }
    return t;
}

void chain_submit(struct transaction *t, uint32_t delay)
{
    struct transaction **link = &mempool;
    if (delay >= MEMPOOL_BLOCKS) {
        free(t);
        return;
    }
    while (*link) link = &(*link)->next;
    *link = t;
    const uint64_t since_block_ms = sim.epoch_ms + sim.now_ms - blocks[celestia.height].time_ms;
    const bool is_proposed = celestia.has_two_phases && since_block_ms > CELESTIA_BLOCK_MS / 5;
    t->due_height = celestia.height + 1 + delay + is_proposed;
}

void chain_forget(const void *sender)
{
    for (struct transaction *t = mempool; t; t = t->next)
        if (t->sender == sender) t->included = NULL;
}

void celestia_post(const uint8_t *ns, struct dsdn_view blob)
{
    chain_submit(chain_transaction_new(ns, &blob, 1), 0);
}
