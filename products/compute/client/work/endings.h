/* endings.h: how the programs of workloads have ended, as far as this home has seen their results.
 *
 * The log says only that nodes have completed a run.  Whether its program succeeded is in the result, where a
 * private run keeps it secret.  So a run counts as done only once this home has seen it exit with status 0.
 * A result that contradicts the trial (trial.h) has failed, whatever it says.
 * Each ending is noted when its result is fetched, and outlasts the result on the nodes. */
#ifndef DSDN_COMPUTE_CLIENT_WORK_ENDINGS_H
#define DSDN_COMPUTE_CLIENT_WORK_ENDINGS_H

#include "client/agent.h"
#include "products/compute/workload/answer.h"
#include "views/reports/report_workload.h"

#define ENDING_FALSE "false: the trial on this machine had another result"

struct work_ending {
    enum report_ending kind;
    char words[sizeof ENDING_FALSE + DSDN_ANSWER_WORD]; /* of a failure */
};

/* Unknown also while the workload has no result.  This and the next read the state. */
struct work_ending client_ending_of(const struct dsdn *a, const uint8_t workload[32]);

/* `answer` is the workload's result, decrypted.  If the home cannot be written, the ending stays unknown. */
void client_ending_note(const struct dsdn *a, const uint8_t workload[32], const struct dsdn_answer *answer);
void client_ending_note_wrong_product(const struct dsdn *a, const uint8_t workload[32]);

/* Fetches the result of a workload whose ending is unknown, or with NULL the small ones among ours.  What
 * cannot be fetched stays unknown. */
int client_endings_learn(struct dsdn *a, const uint8_t *workload, struct dsdn_error *error);

/* work.c.  Within a call: fetches a result that the log has, only to note its ending. */
int client_result_look(struct dsdn *a, const uint8_t workload[32], struct dsdn_error *error);

#endif
