#include "apps/dsdn/result_bucket.h"

#include "products/storage/client/folders/address.h"
#include "client/key_backup.h"

#include <signal.h>
#include <stdlib.h>

const struct cli_option result_output_option[] = {
    {"output", 'o', CLI_TEXT, "FILE", AT(output), .words = "FILE",
     .doc =
         "output file (default: standard output), or dsdn://BUCKET/FOLDER for it and the files of /data\n"
         "The name - also means standard output. A bucket gets all files of a run that succeeds, or none."},
    {.name = NULL}};

static bool is_written; /* a command has one result */

bool output_is_bucket(const struct options *o)
{
    return o->output && folder_is_address(o->output);
}

struct run_output bucket_output_of(const struct options *o, struct dsdn *client)
{
    return (struct run_output){.client = client,
                               .address = o->output,
                               .space_number = o->space,
                               .is_public = o->is_public,
                               .variable = getenv};
}

static int commit(struct run_output *out, const uint8_t *workload, const struct dsdn_result *result,
                  struct dsdn_error *error)
{
    struct dsdn *a = out->client;
    char size[METER_SIZE_CAP];
    const int rc = run_output_save(out, workload, result, error);
    if (rc) return rc;
    agent_info(a, spoken("%s (%s) committed to %s"), SPOKEN_COUNTED(out->files, "file", "files"),
               meter_size(out->bytes, size), out->address);
    run_output_describe(answer_details(), out);
    client_key_backup_remind(a);
    return DSDN_OK;
}

/* Without a result it only checks. */
static int use_bucket(struct run_output out, const uint8_t *workload, const struct dsdn_result *result,
                      struct dsdn_error *error)
{
    return result ? commit(&out, workload, result, error)
                  : run_output_close(&out, run_output_open(&out, error));
}

static int use_bucket_from_here(const struct options *o, const struct dsdn_result *result,
                                struct dsdn_error *error)
{
    struct options online = *o;
    struct session s;
    online.local = false;
    int rc = dev_choose_home(&online, error);
    if (rc) return rc;
    rc = session_open(&s, &online, error);
    if (!rc) rc = use_bucket(bucket_output_of(o, s.client), NULL, result, error);
    (void)signal(SIGINT, SIG_DFL); /* a local run does not poll, and ends with this process */
    (void)signal(SIGTERM, SIG_DFL);
    return session_close(&s, rc);
}

int check_bucket_output(const struct options *o, struct dsdn *client, struct dsdn_error *error)
{
    if (!output_is_bucket(o)) return DSDN_OK;
    return client ? use_bucket(bucket_output_of(o, client), NULL, NULL, error)
                  : use_bucket_from_here(o, NULL, error);
}

int write_bucket_output(const struct options *o, struct dsdn *client, const uint8_t *workload,
                        const struct dsdn_result *result, struct dsdn_error *error)
{
    if (!output_is_bucket(o) || is_written) return DSDN_OK;
    is_written = true;
    if (result->failure.code) {
        answer_warn(spoken("nothing was written to %s, because the run did not succeed"), o->output);
        return DSDN_OK;
    }
    return client ? use_bucket(bucket_output_of(o, client), workload, result, error)
                  : use_bucket_from_here(o, result, error);
}
