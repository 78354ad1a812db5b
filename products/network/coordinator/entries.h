/* entries.h: the genesis ceremony (docs/reference/manual-setup.md).
 *
 * A *draft* is a genesis whose pools are not used up yet, with the name of its profile.  Each participant signs an *entry* for
 * the draft, which asks for a stake, a balance, or both.  The genesis is a function of the draft and the set of entries, so
 * anybody can make it again.  docs/reference/profiles.md has both formats. */
#ifndef DSDN_NETWORK_COORDINATOR_ENTRIES_H
#define DSDN_NETWORK_COORDINATOR_ENTRIES_H

#include "log/sign.h"
#include "products/network/coordinator/genesis.h"

enum { ENTRY_FILE_MAX = 4096 }; /* bytes */

/* ---- genesis_draft.c ---- */

struct genesis_draft {
    const struct profile *profile;
    struct dsdn_genesis genesis;
    uint8_t hash[32]; /* of both; entries name it */
};

/* genesis_draft_init takes ownership of *genesis.  Free a draft with dsdn_genesis_free(&draft->genesis). */
void genesis_draft_init(struct genesis_draft *draft, const struct profile *profile, const struct dsdn_genesis *genesis);
int genesis_draft_parse(struct genesis_draft *draft, const char *text, size_t len, struct dsdn_error *error);
int genesis_draft_load(struct genesis_draft *draft, const char *path, struct dsdn_error *error);

/* EXISTS: there is a file, which genesis_save would not replace. */
int genesis_check_path(const char *path, struct dsdn_error *error);
/* genesis_save writes a genesis file, or a draft if draft_of is not NULL.  It never replaces a file. */
int genesis_save(const char *path, const struct dsdn_genesis *genesis, const struct profile *draft_of, struct dsdn_error *error);

/* ---- entry.c ---- */

struct genesis_entry {
    uint8_t draft[32], key[32], signature[64];
    bool has_stake, has_balance;
    struct genesis_validator validator; /* the key and the source of these two are not used */
    struct genesis_account balance;
};

/* genesis_entry_sign sets the key and the signature. */
void genesis_entry_sign(struct genesis_entry *entry, const struct dsdn_sign_key *key);
void genesis_entry_write(const struct genesis_entry *entry, struct dsdn_text *out);
/* genesis_entry_parse also verifies the signature. */
int genesis_entry_parse(struct genesis_entry *entry, const void *text, size_t len, struct dsdn_error *error);

/* ---- entries.c: the commands.  Each writes a summary to `out`, as a JSON object. ---- */

struct entry_options {
    const char *draft, *key, *output; /* files */
    const char *name, *balance;       /* may be NULL */
    uint64_t stake;                   /* base units; 0: none, or with a name the profile's usual stake */
};

int entries_sign(const struct entry_options *options, struct dsdn_text *out, struct dsdn_error *error);

/* entries_assemble writes the genesis of a draft and its entries.  entries_verify checks that a genesis is exactly that, with or
 * without --no-recovery.  Of the options, they use no_recovery and notice. */
int entries_assemble(const char *draft, const char *const *entries, uint32_t cnt, const char *output, const struct genesis_options *o,
                     struct dsdn_text *out, struct dsdn_error *error);
int entries_verify(const char *draft, const char *const *entries, uint32_t cnt, const char *genesis, const struct genesis_options *o,
                   struct dsdn_text *out, struct dsdn_error *error);

#endif
