/* accuse.h: what journals of members (record.h) prove against other members, as evidence for the log
 * (docs/rules/disputes.md).  Journals of several members prove more: who signs twice does it for two
 * leaders.
 *
 * Nobody is accused of what he did not say: what is not under his own key is passed over, whoever wrote it
 * into the file, and does not hide what is.  A file that is cut off or damaged proves what stands before
 * that. */
#ifndef DSDN_SINKS_COMMITTEE_ACCUSE_H
#define DSDN_SINKS_COMMITTEE_ACCUSE_H

#include "log/source.h"
#include "roles/disputes/queries.h"

struct dsdn_accusation {
    enum dsdn_dispute_kind kind;
    struct dsdn_conviction of;
    struct dsdn_view bytes;
};

struct dsdn_accuse_search {
    const struct dsdn_state *state;
    const uint8_t *genesis; /* hash */
    /* Called once for each fault; everything lives until it returns.  Non-zero ends the search with
     * that code. */
    int (*found)(void *self, const struct dsdn_accusation *evidence, struct dsdn_error *error);
    void *self;
};

/* What he did, for people: "signed two batches for one place in the log". */
const char *dsdn_accuse_fault(enum dsdn_dispute_kind kind);

/* dsdn_accuse_find reads the files, also that of a running coordinator. */
int dsdn_accuse_find(const struct dsdn_accuse_search *search, const char *const *paths, uint32_t cnt,
                     struct dsdn_error *error);

#endif
