/* audit_util.h: runs `dsdn-replay audit` and `generate` within a test.  Its logs have no proofs.  Include cmocka first. */
#ifndef DSDN_TESTS_AUDIT_UTIL_H
#define DSDN_TESTS_AUDIT_UTIL_H

#include "products/audit/audit.h"

#include <stdlib.h>
#include <string.h>

/* Returns what the command printed, followed by its error message; the caller frees it. */
static inline char *output_of(int (*command)(const struct audit_options *, struct dsdn_error *), struct audit_options o, int code)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char *text = NULL;
    size_t len = 0;
    o.out = o.err = open_memstream(&text, &len);
    o.quiet = true;
    o.jobs = 1;
    int rc = command(&o, &why);
    if (rc) fputs(why.message, o.out);
    fclose(o.out);
    if (rc != code) fail_msg("expected %d, got %d and:\n%.3000s", code, rc, text);
    return text;
}

static inline char *records_of(const char *source, const char *types)
{
    return output_of(audit_audit, (struct audit_options){AUDIT_DEFAULTS, .arguments = {{source}, 1}, .types = types, .require = "authorised"}, DSDN_OK);
}

static inline void check_says(struct audit_options o, int code, const char *part)
{
    char *text = output_of(audit_audit, o, code);
    if (!strstr(text, part)) fail_msg("expected \"%s\" in:\n%.3000s", part, text);
    free(text);
}

static inline struct audit_options checking(const char *file, const char *source)
{
    return (struct audit_options){AUDIT_DEFAULTS, .arguments = {{file, source}, 2}, .require = "authorised"};
}

static inline void generate_log(const char *output, const char *families, uint64_t events, uint64_t per_batch)
{
    struct audit_options o = {AUDIT_DEFAULTS, .output = output, .protocol = "4.0.0", .families = families, .events = events, .per_batch = per_batch};
    o.seed = 7;
    o.signatures = 100;
    free(output_of(audit_generate, o, DSDN_OK));
}

static inline size_t occurrences(const char *text, const char *part)
{
    size_t cnt = 0, len = strlen(part);
    for (const char *end = text + strlen(text); (text = memmem(text, (size_t)(end - text), part, len)); text += len) cnt++;
    return cnt;
}

#endif
