#include "products/network/coordinator/committee_private.h"

#include "log/hash.h"
#include "roles/committee/queries.h"
#include "sinks/validator/release.h"

#include <assert.h>
#include <stdlib.h>

enum { LOOK_MS = 1000 };

/* ---- the addresses of the quorum ---- */

struct addresses {
    char items[LAYER_MEMBERS][ROSTER_ADDRESS + 1];
    uint32_t cnt;
    size_t len; /* of the list with its commas */
};

/* A successor may have the address of the validator that it replaces. */
static void add_address(const struct coordinator *c, const uint8_t key[32], struct addresses *list)
{
    enum { LIST_MAX = 4000 }; /* that a router takes */
    char buffer[ROSTER_ADDRESS + 1];
    const char *address = committee_address(c->committee, key, buffer);
    if (!address || !ticket_address_valid(address)) return;
    if (list->cnt == LAYER_MEMBERS || list->len + strlen(address) > LIST_MAX) return;
    for (uint32_t i = 0; i < list->cnt; i++)
        if (strcmp(list->items[i], address) == 0) return;
    list->len += (size_t)snprintf(list->items[list->cnt++], sizeof *list->items, "%s", address) + 1;
}

static int compare_addresses(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* The members come first.  Active validators must answer before they can become members. */
static void list_addresses(const struct coordinator *c, struct addresses *list)
{
    const struct dsdn_state *s = host_state(&c->seq.host);
    const struct dsdn_table *validators = &s->tables[dsdn_sys_TABLE_validator];
    struct dsdn_signer_set set;
    uint32_t id;
    if (!dsdn_follow_signers(c->seq.follow, DSDN_SET_QUORUM, &id, &set)) return;
    for (size_t i = 0; i < set.count; i++) add_address(c, set.members + 32 * i, list);
    for (uint32_t row = 0; row < validators->row_end; row++)
        if (dsdn_table_live(validators, row) && dsdn_validator_active(s, dsdn_sys_validator_at(s, row)->id))
            add_address(c, dsdn_sys_validator_at(s, row)->id, list);
    qsort(list->items, list->cnt, sizeof *list->items, compare_addresses);
}

static int follow_quorum(struct coordinator *c, struct dsdn_error *error)
{
    struct addresses list = {.cnt = 0};
    char layers[sizeof c->seq.outage.layers + sizeof list];
    uint8_t hash[32];
    c->validating.look_ms = clock_ticks() + LOOK_MS;
    if (strstr(c->seq.outage.layers, "quorum:")) return DSDN_OK;
    list_addresses(c, &list);
    char *end = stpcpy(layers, c->seq.outage.layers);
    for (uint32_t i = 0; i < list.cnt; i++) end = stpcpy(stpcpy(end, i ? "," : " quorum:"), list.items[i]);
    dsdn_sha256(layers, strlen(layers), hash);
    if (dsdn_equal32(hash, c->validating.layers)) return DSDN_OK;
    memcpy(c->validating.layers, hash, 32);
    c->seq.outage.rules.monitor.options.quorum = list.cnt != 0;
    return fallback_replace_layers(&c->seq.host.follower.fallback, layers, error);
}

/* ---- opening ---- */

int validating_attach(struct coordinator *c, struct dsdn_error *error)
{
    const struct companion *v = c->validating.validator = c->seq.options->validator;
    assert(!v || (c->committee && c->seq.options->listen));
    return v ? v->attach(v->self, &c->seq.host, c->seq.genesis.hash, error) : DSDN_OK;
}

/* The validator submits as any client does, so it also turns to Celestia if this coordinator refuses. */
int validating_open(struct coordinator *c, struct dsdn_error *error)
{
    const struct companion *v = c->validating.validator;
    const char *listen = c->seq.options->listen;
    char url[PUBLIC_URL_CAP];
    if (!v) return DSDN_OK;
    if (*listen == '*') listen = "127.0.0.1:";
    (void)snprintf(url, sizeof url, "http://%.*s:%u", (int)(strrchr(listen, ':') - listen), listen,
                   dsdn_server_port(c->seq.host.server));
    struct post_options post = {.coordinator = url, .da = c->seq.da, .lines = c->seq.lines};
    memcpy(post.genesis, c->seq.genesis.hash, 32);
    int rc = post_open(&c->seq.host.post, &post, error);
    c->seq.host.post.options.coordinator = c->seq.host.post.coordinators.urls[0];
    if (!rc) rc = follow_quorum(c, error);
    return rc ? rc : v->service.open(v->self, error);
}

void validating_close(struct coordinator *c)
{
    struct validating *v = &c->validating;
    if (!v->validator) return;
    while (v->frame_cnt) dsdn_carry_release(c->committee->carrier, &v->frames[--v->frame_cnt]);
    v->validator->service.close(v->validator->self);
    v->validator = NULL;
    post_close(&c->seq.host.aside); /* both use the reader, which the coordinator closes */
    post_close(&c->seq.host.post);
}

/* ---- running ---- */

bool validating_take(struct coordinator *c, struct dsdn_carry_in *in)
{
    struct validating *v = &c->validating;
    if (!v->validator || in->what != DSDN_CARRY_REQUEST) return false;
    if (vitals_take_request(&c->seq.host, c->committee->carrier, in)) return true;
    bool is_for_quorum = in->bytes.len >= 4 && memcmp(in->bytes.bytes, "DSDW", 4) == 0;
    if (!is_for_quorum && !dsdn_release_is_meant(in->bytes)) return false;
    assert(v->frame_cnt < COMMITTEE_REQUESTS); /* each holds a slot of the carrier */
    v->frames[v->frame_cnt++] = *in;
    return true;
}

static int answer_frames(struct coordinator *c, struct dsdn_error *error)
{
    struct validating *v = &c->validating;
    struct dsdn_view answer;
    int rc = DSDN_OK;
    for (struct dsdn_carry_in *in = v->frames; in < v->frames + v->frame_cnt; in++) {
        if (!rc) rc = v->validator->answer(v->validator->self, in->from, in->bytes, &answer, error);
        if (!rc) dsdn_carry_answer(c->committee->carrier, in->slot, answer);
        if (!rc) rc = follower_tell_events(&c->seq.host.follower, error);
        dsdn_carry_release(c->committee->carrier, in);
    }
    v->frame_cnt = 0;
    return rc;
}

int validating_tick(struct coordinator *c, struct dsdn_error *error)
{
    const struct companion *v = c->validating.validator;
    if (!v) return DSDN_OK;
    int rc = clock_ticks() < c->validating.look_ms ? DSDN_OK : follow_quorum(c, error);
    if (!rc) rc = v->service.tick(v->self, error);
    if (!rc) rc = v->service.io(v->self, error);
    return rc ? rc : answer_frames(c, error);
}

void validating_status(const struct coordinator *c, struct dsdn_text *t)
{
    const struct companion *v = c->validating.validator;
    if (!v) return;
    dsdn_text_key(t, "validator");
    dsdn_text_open(t, '{');
    v->status(v->self, t);
    dsdn_text_close(t, '}');
}
