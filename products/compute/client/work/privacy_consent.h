/* privacy_consent.h: who may read a user's private runs and services (docs/reference/services.md#operators).
 *
 * An operator can read whatever its nodes run, and anybody can become one.  So a node needs one of three
 * grounds, none of which its operator can bring about:
 *
 *   - The user has named it, its operator, or `any` with --on.
 *   - The network recommends its operator: the log lists that key (views/words/operators.h).  Only the
 *     genesis and governance write that list, and a node has an operator only by that key's signature.
 *   - The user has answered a question about it.  The home keeps each answer as an empty file,
 *     accepted-nodes/ID.NETWORK, for runs and services alike.  ID is an operator or a node.
 *
 * Functions that take the client work within a call. */
#ifndef DSDN_COMPUTE_CLIENT_WORK_PRIVACY_CONSENT_H
#define DSDN_COMPUTE_CLIENT_WORK_PRIVACY_CONSENT_H

#include "client/agent.h"

/* The words of --on. */
#define CONSENT_ANY         "any"
#define CONSENT_RECOMMENDED "recommended"
#define CONSENT_ACCEPTED    "accepted"

enum { CONSENT_NAMES_MAX = 31, CONSENT_TEXT_CAP = 2048, CONSENT_QUESTION_CAP = 512 };

/* One choice.  It allows a node if any member does, and its text fits CONSENT_TEXT_CAP. */
struct consent {
    bool any, recommended;
    bool accepted; /* the home's answers are added to the names, and the user may be asked for more */
    struct consent_name {
        uint8_t id[32];
        bool is_operator;
    } names[CONSENT_NAMES_MAX];
    uint32_t cnt;
};

/* ---- making a choice ---- */

/* Replaces *c with the values of --on, if there are any: the words above, and nodes and operators by their
 * keys or first digits.  Then it adds the home's answers.  USAGE, NOT_FOUND. */
int client_consent_choose(const struct dsdn *a, const char *const *words, size_t cnt, struct consent *c,
                          struct dsdn_error *error);
/* With `accepted`, adds the home's answers to the names, as far as there is room. */
void client_consent_add_answers(const struct dsdn *a, struct consent *c);
/* False: there is no room.  A name is never added twice. */
bool client_consent_add(struct consent *c, const uint8_t id[32], bool is_operator);

/* Words and names, separated by commas.  An empty text is the default: recommended and accepted.  A part that
 * is not understood allows nobody, so release 0.5.0 finds only the nodes in it. */
struct consent client_consent_read(const char *text);
void client_consent_write(const struct consent *c, char text[CONSENT_TEXT_CAP]);

/* ---- using it ---- */

/* NULL: the log does not know the node. */
const uint8_t *client_consent_operator_of(const struct dsdn *a, const uint8_t node[32]);
bool client_consent_has_name(const struct consent *c, const uint8_t id[32], bool is_operator);
bool client_consent_allows(const struct dsdn *a, const struct consent *c, const uint8_t node[32]);

/* ---- the home's answers, about a node that the log knows ---- */

/* Whether its operator may read `subject`, which is a service's name or says "this run". */
void client_consent_question(const struct dsdn *a, const uint8_t node[32], const char *subject,
                             char question[CONSENT_QUESTION_CAP]);
/* Records a positive answer for its operator. */
int client_consent_record(const struct dsdn *a, const uint8_t node[32], struct dsdn_error *error);

#endif
