#include "products/audit/decide/coverage.h"

#include "products/audit/decide/words.h"

int coverage_check_age(uint64_t proven_ms, uint64_t witness_ms, uint64_t now_ms, struct dsdn_error *error)
{
    enum { AGE_MAX_MS = 3 * 24 * 3600 * 1000 };
    const bool is_behind = proven_ms + AGE_MAX_MS < witness_ms;
    if (!is_behind && proven_ms + AGE_MAX_MS >= now_ms) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the proofs end at %s, more than three days %s; use a newer source, or name an end with "
                     "--to or --at",
                     verdict_date(proven_ms, (char[VERDICT_DATE_CAP]){0}),
                     is_behind ? "before the witness' newest block" : "ago");
}
