/* examples.c: takes from a user's story what chance cannot find: its genesis, its keys, and events that
 * belong together.
 *
 * Each event becomes a move of its own.  What the story expects of it does not matter, unless that is a trap.
 */
#include "products/audit/fuzz/history.h"

#include "log/array.h"
#include "roles/fixture/fixture_extracted.h"
#include "roles/fixture/fixture_parser.h"
#include "statemachine/undo.h"

#include <stdlib.h>

enum { EXAMPLE_MOVES_MAX = HISTORY_MOVES_MAX / 2 };

struct reading {
    struct subject *subject;
    struct example *example;
    struct dsdn_story story;
    bool has_begun; /* its batches */
    struct keyring ring;
    uint32_t move_cnt;
    uint64_t nonces[MOVE_KEYS_MAX];
};

void keyring_of_story(struct keyring *ring, const struct dsdn_story *story)
{
    _Static_assert(MOVE_KEYS_MAX >= DSDN_STORY_NAMES_MAX, "all keys fit");
    ring->cnt = 0;
    for (uint32_t i = 1; i <= story->name_cnt; i++) { /* the coordinator comes last */
        const struct dsdn_story_name *name = &story->names[i % story->name_cnt];
        if (name->kind == DSDN_STORY_KEY && !name->group.id) ring->keys[ring->cnt++] = name->key;
    }
}

/* Each name gets a line, so that the minimizer can remove it. */
static void take_statement(void *self, struct dsdn_word name, struct dsdn_word statement)
{
    struct reading *r = self;
    struct dsdn_text *network = &r->example->network;
    for (const struct dsdn_directive *d = dsdn_parser_steps; d->name; d++)
        r->has_begun |= dsdn_word_is(name, d->name);
    if (r->has_begun ||
        dsdn_word_in(name, "title why catalogue protocol superseded primary outcomes recut defaults"))
        return;
    if (!dsdn_word_in(name, "keys hashes")) {
        dsdn_text_format(network, "%.*s\n", (int)statement.len, statement.at);
        return;
    }
    dsdn_parser_word(&statement, &name);
    for (struct dsdn_word w; dsdn_parser_word(&statement, &w);)
        dsdn_text_format(network, "%.*s %.*s\n", (int)name.len, name.at, (int)w.len, w.at);
}

static void add_strangers(struct example *example, const struct dsdn_story *story)
{
    static const char *const names[] = {"alice", "bob",   "carol", "dave", "admin", "erin",
                                        "frank", "grace", "heidi", "ivan", "judy",  "ken"};
    for (size_t i = 0; i < sizeof names / sizeof *names && story->name_cnt + i < DSDN_STORY_NAMES_MAX; i++)
        if (dsdn_story_find(story, DSDN_WORD(names[i]), 0) == DSDN_STORY_NONE)
            dsdn_text_format(&example->network, "keys %s\n", names[i]);
}

static int take_event(struct reading *r, const struct dsdn_prepared *p, const struct dsdn_bundle *bundle,
                      const struct dsdn_op *op, struct dsdn_error *error)
{
    struct move m = {.time_ms = p->batch.header.time_ms,
                     .nonce = bundle->nonce,
                     .event = op->event,
                     .version = op->version,
                     .had_effect = true,
                     .len = op->len};
    if (!covered_is_own(p->catalogue, op->event) || op->len > MOVE_PAYLOAD_MAX ||
        r->move_cnt++ >= EXAMPLE_MOVES_MAX)
        return DSDN_OK;
    if (bundle->kind != DSDN_BUNDLE_AUTHORITY) memcpy(m.author, bundle->author, 32);
    memcpy(m.payload, op->payload, op->len);
    move_unsign(&m, &p->catalogue->events->events[op->event], r->story.genesis.hash, &r->ring);
    const struct dsdn_sign_key *key = keyring_find(&r->ring, m.author);
    m.nonce = key ? ++r->nonces[key - r->ring.keys] : 0;
    return dsdn_buffer_add(&r->example->moves, (const uint8_t *)&m, move_size(&m), error);
}

static void note_expected_trap(struct reading *r, uint16_t event, const struct dsdn_story_event *said)
{
    const uint16_t code = DSDN_OUTCOME_CODE(said->expected);
    if (code >= DSDN_RULE_CODES && code < DSDN_RULE_UNDONE)
        r->subject->expected_traps[event] |= (uint8_t)(1u << (code - DSDN_RULE_CODES));
}

static int take_batch(struct reading *r, const struct dsdn_story_batch *b, struct dsdn_prepared *p,
                      struct dsdn_error *error)
{
    int rc = dsdn_prepare(p, r->story.catalogue, 0, b->bytes.bytes, b->bytes.len, error);
    for (uint32_t i = 0; !rc && !p->unknown_type && i < p->bundle_cnt && i < b->bundle_cnt; i++) {
        const struct dsdn_story_bundle *told = &r->story.bundles[b->first_bundle + i];
        for (uint32_t k = 0; !rc && k < p->bundles[i].op_cnt && k < told->event_cnt; k++) {
            const struct dsdn_op *op = &p->ops[p->bundles[i].first_op + k];
            note_expected_trap(r, op->event, &r->story.events[told->first_event + k]);
            rc = take_event(r, p, &p->bundles[i].bundle, op, error);
        }
    }
    return rc;
}

static int take_story(struct reading *r, struct dsdn_error *error)
{
    const struct dsdn_story *s = &r->story;
    struct dsdn_prepared prepared = {0};
    uint32_t *chain = NULL, cnt = 0;
    r->example->version = dsdn_genesis_version(&s->genesis.event);
    r->example->has_primary = s->genesis.event.da_chain_id.len > 0;
    if (r->example->has_primary) r->example->first_height = s->genesis.event.da_start;
    keyring_of_story(&r->ring, s);
    int rc = dsdn_story_statements(s->catalogue, s->folder, take_statement, r, error);
    if (!rc) rc = dsdn_story_chain(s, s->tip, &chain, &cnt, error);
    for (uint32_t i = 0; !rc && i < cnt; i++) rc = take_batch(r, &s->batches[chain[i]], &prepared, error);
    dsdn_prepared_free(&prepared);
    free(chain);
    return rc;
}

int subject_add_example(struct subject *subject, const char *directory, const char **left_out,
                        struct dsdn_error *error)
{
    *left_out = directory && dsdn_extracted_in(directory) ? "an extracted story has no secret keys" : NULL;
    if (*left_out) return DSDN_OK;
    if (!ARRAY_ROOM(subject->examples, subject->example_cnt, subject->example_cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a story");
    struct reading r = {.subject = subject, .example = &subject->examples[subject->example_cnt]};
    int rc = directory ? dsdn_story_open(&r.story, subject->catalogue, directory, error) : DSDN_OK;
    if (r.story.unchecked) *left_out = "it says `checks no`";
    if (!rc && !*left_out) {
        subject->example_cnt++;
        *r.example = (struct example){.version = subject->catalogue->version, .first_height = 1};
        dsdn_text_init(&r.example->network, DSDN_FIXTURE_MAX, 0);
        if (directory) rc = take_story(&r, error);
        add_strangers(r.example, &r.story);
        if (!directory) dsdn_text_format(&r.example->network, "founders 1 of admin\n");
        if (!rc) rc = dsdn_text_status(&r.example->network, error);
    }
    dsdn_story_close(&r.story);
    return rc;
}

void subject_free(struct subject *subject)
{
    for (uint32_t i = 0; i < subject->example_cnt; i++) {
        dsdn_text_free(&subject->examples[i].network);
        dsdn_buffer_free(&subject->examples[i].moves);
    }
    free(subject->examples);
}
