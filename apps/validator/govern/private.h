/* private.h: what the governance commands share. */
#ifndef DSDN_APPS_VALIDATOR_GOVERN_PRIVATE_H
#define DSDN_APPS_VALIDATOR_GOVERN_PRIVATE_H

#include "apps/validator/govern/govern.h"
#include "client/wallet/decision.h"
#include "statemachine/clock.h"
#include "views/amounts.h"
#include "views/reports/proposals.h"
#include "views/client/wallet.h"

#include <inttypes.h>

enum { ACTIONS_MAX = 64 /* the log takes so many changes for one height */ };
enum { ACTION_MAX = DECISION_PAYLOAD_MAX, TITLE_MAX = 128, DESCRIPTION_MAX = 8192 };

struct govern {
    const struct govern_options *options;
    struct dsdn *client;
    uint64_t spent; /* what the event takes from the balance, without gas */
    bool is_height_open; /* the request is for several heights (signing_request.h) */
    bool has_default_signers; /* a request needs no --approver */
    bool has_entrant; /* a new founder whose secret key is here */
    struct dsdn_sign_key entrant;
    char home[AGENT_PATH_LEN];
};

/* ---- session.c ---- */

/* govern_open follows the log to its end.  govern_close is due after a failure too, and returns rc. */
int govern_open(struct govern *g, const struct govern_options *o, enum agent_use use, struct dsdn_error *error);
int govern_close(struct govern *g, int rc);

static inline const struct dsdn_state *govern_state(const struct govern *g)
{
    return follower_state(&g->client->follower);
}

/* govern_needs_votes fails unless the network has proposals. */
int govern_needs_votes(const struct govern *g, struct dsdn_error *error);
int govern_find(const struct govern *g, const char *number, const struct dsdn_row_proposal **proposal, struct dsdn_error *error);
bool govern_number(const char *text, uint64_t *number);

/* govern_refused fails with the meaning of an outcome, unless that is OK. */
int govern_refused(dsdn_outcome outcome, struct dsdn_error *error);

/* govern_tell prints one line of what a command is about to do. */
#define govern_tell(label, ...) report_field(&(struct report){.out = stderr}, label, __VA_ARGS__)
const char *govern_amount(const struct govern *g, uint64_t units, char out[AMOUNT_TEXT_LEN]);

/* govern_submit checks its safety, shows its cost, asks for confirmation, and waits until the event has been applied.  `by_founders` adds the approvals
 * that the options name to a payload that has none.  *applied stays false after a dry run, or if a draft was written instead. */
int govern_submit(struct govern *g, struct dsdn_proposed event, bool by_founders, bool *applied, struct dsdn_error *error);
/* The same for several events of one type, in one transaction. */
int govern_submit_all(struct govern *g, const struct dsdn_proposed *events, uint32_t cnt, bool by_founders, bool *applied,
                      struct dsdn_error *error);

/* govern_print writes a text to standard output, and frees it. */
int govern_print(struct dsdn_text *t, struct dsdn_error *error);

/* ---- action.c ---- */

struct action {
    struct dsdn_proposed event; /* points to `payload` */
    uint8_t payload[ACTION_MAX];
};

struct actions {
    struct action list[ACTIONS_MAX];
    uint32_t cnt;
    bool is_list; /* the kind can make several, so the result names them in an array */
};

/* govern_encode: `event` is the index in the catalogue, and `fields` its struct. */
int govern_encode(uint32_t event, const void *fields, uint8_t *out, size_t cap, struct dsdn_proposed *encoded, struct dsdn_error *error);

/* govern_action makes the events that KIND ARGUMENT... describes.  Without --height, --epoch or --delay, a proposal gets the height 0,
 * and the founders get the first one that they can expect to be accepted. */
int govern_action(struct govern *g, const char *const *words, uint32_t cnt, bool by_founders, struct actions *actions,
                  struct dsdn_error *error);

/* govern_warn prints what a voter or founder should know about an event, beyond its summary. */
void govern_warn(const struct govern *g, struct dsdn_proposed event);

/* ---- dispute.c ---- */

enum { DISPUTE_TEXT_LEN = 512 };

/* words: KEY uphold|dismiss. */
int govern_dispute(struct govern *g, const char *const words[2], bool by_founders, struct action *action, struct dsdn_error *error);
/* Writes what the state says about the receipt in dispute.  False: the event decides no dispute about an open receipt. */
bool govern_describe_dispute(const struct govern *g, struct dsdn_proposed action, char out[DISPUTE_TEXT_LEN]);
/* Lists the disputes that can still be upheld; with --json, into an open array. */
void govern_put_disputes(struct dsdn_text *t, const struct govern *g);

/* ---- founder.c ---- */

int govern_founder_change(struct govern *g, const char *old_word, const char *new_word, struct action *action, struct dsdn_error *error);
void govern_tell_founders(const struct dsdn_state *s);

/* ---- operators.c: each appends to `actions` ---- */

int govern_change_list(const struct govern *g, const char *const *words, uint32_t cnt, bool lists, uint64_t height, struct actions *actions,
                       struct dsdn_error *error);
/* part: "operators", "market", or NULL for both. */
int govern_open_network(const struct govern *g, const char *part, uint64_t height, struct actions *actions, struct dsdn_error *error);
/* To lift a ban takes two events. */
int govern_ban(const struct govern *g, const char *const *words, uint32_t cnt, bool bans, struct actions *actions, struct dsdn_error *error);

/* ---- list.c ---- */

/* govern_show prints one proposal, as text or JSON. */
int govern_show(struct govern *g, uint64_t number, struct dsdn_error *error);

#endif
