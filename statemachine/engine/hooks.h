/* hooks.h: calls the functions of a catalogue, whether it was compiled or made at run time. */
#ifndef DSDN_STATEMACHINE_ENGINE_HOOKS_H
#define DSDN_STATEMACHINE_ENGINE_HOOKS_H

#include "statemachine/catalogue.h"

/* Unlike compiled functions, these are told whose they are. */
struct dsdn_dynamic_rules {
    dsdn_outcome (*admits)(const struct dsdn_catalogue *catalogue, const struct dsdn_state *s,
                           const uint8_t author[32], uint64_t *fuel);
    void (*fire)(const struct dsdn_deadline_kind *kind, struct dsdn_context *c, const uint8_t subject[72]);
    void (*migration_rows)(const struct dsdn_catalogue *catalogue, const struct dsdn_migration *migration,
                           const struct dsdn_state *s, uint32_t *rows);
    void (*migrate)(const struct dsdn_migration *migration, struct dsdn_context *c);
    bool (*holds)(const struct dsdn_catalogue *catalogue, const struct dsdn_invariant *invariant,
                  const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis, char *detail,
                  size_t cap);
};

/* dsdn_catalogue_admits, which also adds what it has used to *fuel. */
static inline dsdn_outcome dsdn_hook_admits(const struct dsdn_catalogue *catalogue,
                                            const struct dsdn_state *s, const uint8_t author[32],
                                            uint64_t *fuel)
{
    if (catalogue->dynamic) return catalogue->dynamic->admits(catalogue, s, author, fuel);
    return catalogue->admits ? catalogue->admits(s, author) : DSDN_OUTCOME_OK;
}

static inline bool dsdn_migrates(const struct dsdn_migration *m, uint64_t before, uint64_t after)
{
    return before < m->to && m->to <= after;
}

void dsdn_hook_fire(const struct dsdn_catalogue *catalogue, const struct dsdn_deadline_kind *kind,
                    struct dsdn_context *c, const uint8_t subject[72]);
void dsdn_hook_migrate(const struct dsdn_catalogue *catalogue, const struct dsdn_migration *migration,
                       struct dsdn_context *c);
/* Adds to rows[], by table, what the migrations from the state's version to `after` may insert. */
void dsdn_hook_migration_rows(const struct dsdn_catalogue *catalogue, const struct dsdn_state *s,
                              uint64_t after, uint32_t *rows);

#endif
