/* rules.h: ledgers that record their rules (docs/formats/ledger-rules.md).
 *
 * The genesis and each RulesPublished put a record into the state: the rules' number, their identity, and a
 * WebAssembly module's bytes.  So whoever has a state has its rules, also after a rollback or from a
 * checkpoint.
 *
 * The engine picks the code for each batch itself.  WebAssembly rules come from the state.  Native rules
 * never do: they run with the catalogue that the engine was made with, after a look at its identity.
 *
 * A new schema only extends the last one, so events and tables keep their numbers.  An engine keeps the
 * tables of the catalogue that it was made with for as long as they cover the rules, and otherwise widens
 * them.  A reader that does not know the newest rules in advance therefore takes descriptors from
 * dsdn_engine_catalogue, or from the `catalogue` of a batch that was judged or applied. */
#ifndef DSDN_STATEMACHINE_RULES_H
#define DSDN_STATEMACHINE_RULES_H

#include "log/io.h"
#include "statemachine/engine.h"
#include "statemachine/ledger.h"

enum dsdn_rules_role {
    DSDN_RULES_FOUND, /* in a log */
    DSDN_RULES_GIVEN, /* by the user: it must be what the ledger has recorded under its number */
    DSDN_RULES_TRIAL  /* by the user, to see what it does: it runs every batch, whatever is recorded */
};

/* Which code a catalogue is. */
struct dsdn_rules {
    enum dsdn_rules_role role;
    uint8_t identity[32];
    struct dsdn_view module; /* WebAssembly; empty for native code */
    uint8_t
        stands_for[32]; /* the user says that it has the native rules of this identity; zero: no such word */
    const struct dsdn_catalogue *past; /* runs the batches of native rules; NULL: this catalogue does */
    bool fixed; /* its user cannot follow to a newer schema, so an engine stops there */
};

/* What a ledger says about one rules number. */
struct dsdn_rules_record {
    uint16_t number;
    const uint8_t *identity;
    uint32_t size;         /* of the WebAssembly module; 0: native */
    const uint8_t *module; /* NULL: its bytes are not at hand */
};

/* Only the built-in events and tables.  The catalogue of every ledger begins with them. */
extern const struct dsdn_catalogue dsdn_ledger_catalogue;

/* Whether the rules of the state's version are recorded.  That turns undo on.  Any catalogue may ask. */
bool dsdn_rules_recorded(const struct dsdn_catalogue *catalogue, const struct dsdn_state *s);

/* Finds the record of a rules number, without its module.  False: there is none, or this is no ledger. */
bool dsdn_rules_find(const struct dsdn_state *s, uint16_t number, struct dsdn_rules_record *record);
/* The same for the lowest number above record->number. */
bool dsdn_rules_next(const struct dsdn_state *s, struct dsdn_rules_record *record);
/* Writes a record, which is new, and its module.  The rows are reserved. */
void dsdn_rules_put(struct dsdn_state *s, const struct dsdn_rules_record *record);
/* Loads the WebAssembly module of a record from the state. */
int dsdn_rules_load(const struct dsdn_state *s, const struct dsdn_rules_record *record,
                    const struct dsdn_catalogue **catalogue, struct dsdn_error *error);

/* Reads the payload of a RulesPublished.  False: it is not canonical. */
bool dsdn_rules_decode(struct dsdn_view payload, struct dsdn_rules_record *record);
/* Appends the payload of the RulesPublished for a catalogue that has `rules`. */
int dsdn_rules_encode(const struct dsdn_catalogue *catalogue, struct dsdn_buffer *out,
                      struct dsdn_error *error);

/* The `version_patch` of a genesis that has a record, and whose ledger remembers references from its start
 * (references.h).  The ledger's version is 5.N.0 all the same.  Older releases refuse such a genesis. */
enum { DSDN_GENESIS_REFERENCES = 1 };

/* Reads the record of a genesis; its identity is NULL if there is none.  A ledger whose first module does not
 * fit there starts at rules 0, which have only the built-in events, and the identity of that module. */
int dsdn_rules_of_genesis(const struct dsdn_ev_genesis_declared *genesis, struct dsdn_rules_record *record,
                          struct dsdn_error *error);
/* Sets the profile, which it writes to `profile`, and the version of a genesis for a catalogue that has
 * `rules`. */
int dsdn_rules_found(const struct dsdn_catalogue *catalogue, struct dsdn_ev_genesis_declared *genesis,
                     struct dsdn_buffer *profile, struct dsdn_error *error);

/* Appends a profile without its record, as a catalogue gets to see it.  The record must be well formed. */
int dsdn_rules_plain_profile(struct dsdn_view profile, struct dsdn_buffer *out, struct dsdn_error *error);

/* CATALOGUE: the user gave this catalogue, and it is not the one of the record. */
int dsdn_rules_match(const struct dsdn_catalogue *catalogue, const struct dsdn_rules_record *record,
                     struct dsdn_error *error);

/* CATALOGUE: names the first thing of `older` that the schema of `newer` has dropped or changed. */
int dsdn_rules_extend(const struct dsdn_catalogue *older, const struct dsdn_catalogue *newer,
                      struct dsdn_error *error);

/* ---- catalogues that live as long as the process; for any thread ---- */

/* Checks a WebAssembly module, and makes its catalogue.  CATALOGUE: it is refused, by everybody. */
typedef int dsdn_rules_loader(const uint8_t *module, size_t len, const struct dsdn_catalogue **catalogue,
                              struct dsdn_error *error);
/* A program calls this before any thread starts.  Otherwise it stops at WebAssembly rules with
 * UPGRADE_REQUIRED. */
void dsdn_rules_use(dsdn_rules_loader *loader);
/* Returns the same catalogue for the same bytes. */
int dsdn_rules_open(struct dsdn_view module, const struct dsdn_catalogue **catalogue,
                    struct dsdn_error *error);
/* Replaces *catalogue by a copy with this name, `past` and `fixed`: the same one for the same arguments. */
int dsdn_rules_vary(const struct dsdn_catalogue **catalogue, const char *name,
                    const struct dsdn_catalogue *past, bool fixed, struct dsdn_error *error);

/* ---- engines ---- */

/* The catalogue whose code ran the newest batch.  That of dsdn_engine_catalogue may be newer. */
const struct dsdn_catalogue *dsdn_engine_rules(const struct dsdn_engine *e);
/* CATALOGUE: says why a batch of this version cannot publish these rules. */
int dsdn_rules_check_next(const struct dsdn_engine *e, uint64_t version, const struct dsdn_rules_record *next,
                          struct dsdn_error *error);
/* Restores nothing but the records of a checkpoint, without checking its root.  The caller frees the engine.
 */
int dsdn_checkpoint_rules(const struct dsdn_io *io, const char *path, struct dsdn_engine **records,
                          struct dsdn_error *error);

#endif
