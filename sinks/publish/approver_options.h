/* approver_options.h: from --approver, --approvals and --notice to a set of approvers. */
#ifndef DSDN_SINKS_PUBLISH_APPROVER_OPTIONS_H
#define DSDN_SINKS_PUBLISH_APPROVER_OPTIONS_H

#include "statemachine/approvers.h"

#include <limits.h>

enum { APPROVERS_NOTICE_S = 7 * 86400 };

struct approver_options {
    struct dsdn_approvers named; /* a threshold of 0 asks for a majority */
    bool has_notice;
};

/* Reads public keys in hex, separated by commas.  False: one is no key, or there are too many. */
bool approver_options_add(struct approver_options *o, const char *keys);
/* Reads a duration of whole seconds. */
bool approver_options_set_notice(struct approver_options *o, const char *duration);

/* The named keys, with the defaults for the rest.  It does not check them. */
struct dsdn_approvers approver_options_named(const struct approver_options *o, uint32_t default_notice_s);

/* What a ledger's first approvers are chosen from, if none are named. */
struct approver_candidates {
    struct dsdn_list founders;
    const uint8_t *sequencer, *standby; /* the second may be NULL */
    const char *sequencer_file;
};

/* The named keys; else the founders, apart from the sequencer and its standby; else the key in approver.key
 * beside the sequencer's, which is made if there is none.  Only then `key_file` is not "". */
int approver_options_choose(const struct approver_options *o, const struct approver_candidates *from,
                            struct dsdn_approvers *chosen, char key_file[PATH_MAX], struct dsdn_error *error);

/* The format of what to tell the user about `key_file`. */
#define APPROVER_KEY_ADVICE                                                                                   \
    "only the key in %.400s can approve new rules. Move it off this host, and keep a backup: if it is lost, " \
    "the rules can never change"

#endif
