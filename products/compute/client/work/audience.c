#include "products/compute/client/work/audience.h"

#include "products/compute/client/work/terms.h"

int client_audience_check(const struct dsdn_run_options *options, const struct work_terms *terms,
                          struct dsdn_error *error)
{
    if (options->is_public && terms->privacy)
        return dsdn_fail(error, DSDN_E_USAGE, "a run cannot be both public and private");
    if (options->is_public || terms->privacy) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "anybody could read this run, so it needs is_public; `dsdn run` and the SDKs also make private and local ones");
}

int client_audience_may_read(const struct dsdn_run_options *options, const char *bucket, bool is_encrypted,
                             struct dsdn_error *error)
{
    if (!options->is_public || !is_encrypted) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the bucket %.80s is private, and a public run would let anybody read its files; run it with --private or --local",
        bucket);
}

int client_audience_may_write(const struct dsdn_run_options *options, const char *bucket, bool is_encrypted,
                              struct dsdn_error *error)
{
    if (options->is_public || is_encrypted) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the bucket %.80s is public, so anybody could read the output of this run, which is not; name a private bucket",
        bucket);
}
