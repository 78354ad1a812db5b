/* story.h: prints a chain.h shard as the story of a golden fixture. */
#ifndef TESTS_PHANTOM_STORY_H
#define TESTS_PHANTOM_STORY_H

#include "tests/phantom/chain.h"

#include "roles/fixture/fixture_story.h"

static struct dsdn_story story; /* only its names and its genesis are used */

static inline const struct dsdn_story_name *key_named(const char *name)
{
    return &story.names[dsdn_story_find(&story, (struct dsdn_word){name, strlen(name)}, DSDN_STORY_KEY)];
}

static inline void put_profile(struct dsdn_text *t, const struct phantom_row_profile *profile)
{
    struct dsdn_genesis genesis;
    char hex[65];
    CHAIN_MUST(phantom_genesis_make(&genesis, profile, chain_seat(0).public_key, 1, &chain_error));
    size_t at = strlen(PHANTOM_PROFILE_MAGIC);
    dsdn_hex_encode(genesis.event.profile.bytes, at, hex);
    dsdn_text_format(t,
                     "# \"" PHANTOM_PROFILE_MAGIC
                     "\", the constants of products/phantom/rules/profile.def, and hashes.\nprofile %s",
                     hex);
    for (const struct phantom_constant *c = phantom_constants; c->name; c++, at += 8)
        dsdn_text_format(t, "%s u64:%llu", (c - phantom_constants) % 10 ? "" : "\nprofile",
                         (unsigned long long)dsdn_load64(genesis.event.profile.bytes + at));
    for (; at < genesis.event.profile.len; at += 32) {
        dsdn_hex_encode(genesis.event.profile.bytes + at, 32, hex);
        dsdn_text_format(t, "\nprofile %s", hex);
    }
    dsdn_genesis_free(&genesis);
}

/* Prints the lines before the first batch, and returns the genesis that they describe. */
static inline struct dsdn_genesis story_begin(const char *statements,
                                              const struct phantom_row_profile *profile)
{
    struct dsdn_text t;
    struct dsdn_genesis genesis;
    dsdn_text_init(&t, DSDN_FIXTURE_MAX, 0);
    dsdn_text_format(&t, "%s", statements);
    put_profile(&t, profile);
    printf("%.*s\n", (int)t.len, t.bytes);
    dsdn_text_format(&t, "\nbatch\n");
    CHAIN_MUST(dsdn_story_compile(&story, &phantom_catalogue, t.bytes, t.len, &chain_error));
    CHAIN_MUST(dsdn_genesis_decode(&genesis, story.genesis.bytes, story.genesis.len, &chain_error));
    dsdn_text_free(&t);
    return genesis;
}

static inline void print_event(const struct dsdn_op *op, dsdn_outcome outcome)
{
    const struct dsdn_event_desc *desc = &phantom_event_table.events[op->event];
    struct dsdn_text json, named;
    dsdn_text_init(&json, DSDN_FIXTURE_MAX, 0);
    dsdn_text_init(&named, DSDN_FIXTURE_MAX, 0);
    CHAIN_MUST(dsdn_json_write_payload(&json, desc, op->version, op->payload, op->len, &chain_error));
    dsdn_story_named(&story, json.bytes, json.len, &named);
    printf("    event %s ", desc->name);
    if (DSDN_OUTCOME_CODE(outcome))
        printf("gives=%s ", dsdn_code_name(&phantom_catalogue, DSDN_OUTCOME_CODE(outcome)));
    else if (outcome)
        printf("gives=%s ", dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome)));
    printf("%.*s\n", (int)named.len, named.bytes);
    dsdn_text_free(&json);
    dsdn_text_free(&named);
}

/* Prints the latest batch.  comment: may be NULL.  refusal: why it was not applied, or 0. */
static inline void print_batch(const struct chain *c, const char *comment, int refusal)
{
    const struct dsdn_prepared *p = &c->prepared;
    if (comment) printf("\n# %s", comment);
    printf("\nbatch%s%s\n", refusal ? " refused=" : "", refusal ? dsdn_error_name(refusal) : "");
    for (const struct dsdn_prepared_bundle *b = p->bundles; b < p->bundles + p->bundle_cnt; b++) {
        puts("  authority");
        for (uint32_t i = b->first_op; i < b->first_op + b->op_cnt; i++)
            print_event(&p->ops[i], refusal ? 0 : p->outcomes[i]);
    }
}

#endif
