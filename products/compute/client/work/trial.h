/* trial.h: compares the result of a WebAssembly workload with that of its trial on this machine.
 *
 * WebAssembly ends in the same way everywhere, so a trial that has finished knows the true result.  Its
 * hashes are stored in the home before the workload is submitted, because the result may be fetched by a
 * later process.  A workload whose trial has not finished gets a second node instead (job.h).
 *
 * A repeated command may submit a workload of the same name with another seed, and either submission may win.
 * So a record has all trials of that name, and the input in the log selects one. */
#ifndef DSDN_CLIENT_TRIAL_H
#define DSDN_CLIENT_TRIAL_H

#include "log/error.h"

#include <stdbool.h>
#include <stdint.h>

struct dsdn_state;

struct job_trial {
    bool finished;
    struct trial_hashes {
        uint8_t input[32], output[32],
            store[32]; /* as input_hash, output_hash and state_root_after in the log */
    } hashes;
};

/* client_trial_record stores the hashes of a finished trial, and does nothing for another. */
int client_trial_record(const char *home, const struct dsdn_state *s, const uint8_t workload[32],
                        const struct job_trial *trial, struct dsdn_error *error);

/* client_trial_compare fails with PROOF if the log has another result than the home's record.  It succeeds if
 * there is no record, or no result yet. */
int client_trial_compare(const char *home, const struct dsdn_state *s, const uint8_t workload[32],
                         struct dsdn_error *error);

#endif
