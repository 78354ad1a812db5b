#include "products/phantom/node/miner.h"

#include "net/clock.h"
#include "net/workers.h"
#include "products/phantom/rules/ledger/mint.h"

#include <sodium.h>
#include <stdatomic.h>

enum { TEMPLATE_MS = 1000 }; /* after this time the miner asks for a new template */

struct template {
    uint8_t network[32], prev_mint_id[32], key[32];
    uint8_t pow;
    uint64_t difficulty, reward, number;
};

struct search {
    struct work_item item;
    const struct template *template;
    atomic_bool *over;
    struct phantom_ev_mint_submitted mint;
    uint8_t hash[32];
    bool found;
    uint64_t hashes;
    struct dsdn_error error;
};

static int get_template(struct phantom_client *c, struct template *t, struct dsdn_error *error)
{
    int rc = phantom_client_get(c, "/get_mint_template", error);
    if (rc) return rc;
    const json_t *root = c->response.root;
    const char *pow = phantom_client_text(c, "pow");
    t->pow = strcmp(pow, "blake3") == 0 ? PHANTOM_POW_BLAKE3 : PHANTOM_POW_RANDOMX;
    if ((t->pow == PHANTOM_POW_RANDOMX && strcmp(pow, "randomx") != 0) || !dsdn_json_hex(json_object_get(root, "network"), t->network, 32) ||
        !dsdn_json_hex(json_object_get(root, "prev_mint_id"), t->prev_mint_id, 32) || !dsdn_json_hex(json_object_get(root, "key"), t->key, 32) ||
        !dsdn_json_decimal(json_object_get(root, "difficulty"), false, &t->difficulty) ||
        !dsdn_json_decimal(json_object_get(root, "reward"), false, &t->reward) ||
        !dsdn_json_decimal(json_object_get(root, "number"), false, &t->number))
        return dsdn_fail(error, DSDN_E_FORMAT, "the node's response is not a mint template");
    return t->reward ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "all coins have been minted");
}

static void search(struct work_item *item)
{
    struct search *s = (struct search *)item;
    for (uint64_t end_ms = clock_ticks() + TEMPLATE_MS; !s->found && !atomic_load(s->over) && clock_ticks() < end_ms; s->hashes++) {
        s->mint.nonce++;
        if (phantom_mint_hash(&s->mint, s->template->network, s->hash, &s->error)) break;
        s->found = phantom_pow_meets(s->hash, s->template->difficulty);
    }
    atomic_store(s->over, true);
}

static void ignore_item(struct work_item *item)
{
    (void)item;
}

static void ignore_wake(void *self)
{
    (void)self;
}

/* Searches on all threads.  *solution is one of `searches`, or NULL. */
static int solve(struct phantom_miner *m, const struct template *t, struct search *searches, const struct search **solution,
                 struct dsdn_error *error)
{
    struct workers *workers;
    atomic_bool over = false;
    int rc = workers_new(m->threads < 2 ? 2 : m->threads, ignore_wake, NULL, &workers, error);
    if (rc) return rc;
    for (struct search *s = searches; s < searches + m->threads; s++) {
        *s = (struct search){.item = {.run = search, .done = ignore_item}, .template = t, .over = &over};
        s->mint = (struct phantom_ev_mint_submitted){
            .prev_mint_id = t->prev_mint_id, .pow = t->pow, .key = t->key, .kind = m->kind, .lock = m->lock, .hash = s->hash};
        randombytes_buf(&s->mint.nonce, sizeof s->mint.nonce);
        workers_add(workers, WORK_USER, &s->item);
    }
    workers_free(workers);
    for (struct search *s = searches; s < searches + m->threads; s++) {
        s->over = NULL;
        m->hashes += s->hashes;
        if (s->found) *solution = s;
        if (s->error.code) rc = dsdn_fail(error, s->error.code, "%s", s->error.message);
    }
    return rc;
}

/* Returns once the solution is applied or rejected. */
static int submit(struct phantom_client *c, const struct phantom_ev_mint_submitted *mint, struct dsdn_error *error)
{
    const struct dsdn_event_table *events = phantom_catalogue.events;
    uint8_t payload[PHANTOM_MINT_LEN];
    struct dsdn_text t;
    uint32_t len;
    dsdn_text_init(&t, 4096, 0);
    int rc = phantom_event_encode(PHANTOM_TYPE_mint_submitted, mint, payload, sizeof payload, &len, error);
    if (!rc) rc = dsdn_json_write_payload(&t, &events->events[dsdn_event_find(events, PHANTOM_TYPE_mint_submitted)], 1, payload, len, error);
    while (!rc) {
        rc = phantom_client_call(c, "/submit_mint_solution", (struct dsdn_view){(const uint8_t *)t.bytes, t.len}, error);
        if (rc || strcmp(phantom_client_text(c, "status"), "pending") != 0) break;
    }
    dsdn_text_free(&t);
    return rc;
}

int phantom_miner_mint(struct phantom_miner *m, struct phantom_mined *mined, struct dsdn_error *error)
{
    struct search searches[PHANTOM_MINER_THREADS_MAX];
    for (;;) {
        const struct search *solution = NULL;
        struct template t;
        int rc = get_template(m->client, &t, error);
        if (!rc) rc = solve(m, &t, searches, &solution, error);
        if (!rc && solution) rc = submit(m->client, &solution->mint, error);
        if (rc) return rc;
        if (!solution || strcmp(phantom_client_text(m->client, "status"), "applied") != 0) continue;
        *mined = (struct phantom_mined){.number = t.number, .value = t.reward};
        phantom_mint_id(&solution->mint, t.network, mined->id);
        (void)dsdn_json_decimal(json_object_get(m->client->response.root, "index"), false, &mined->index);
        return DSDN_OK;
    }
}
