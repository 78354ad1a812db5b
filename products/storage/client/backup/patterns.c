#include "products/storage/client/backup/patterns.h"

#include "log/hash.h"
#include "products/storage/patterns/exclusions.h"

static void add_line(struct dsdn_sha256 *sha, struct dsdn_line line)
{
    dsdn_sha256_update(sha, line.at, line.len);
    dsdn_sha256_update(sha, "", 1);
}

static uint64_t finish(struct dsdn_sha256 *sha)
{
    uint8_t hash[32];
    dsdn_sha256_final(sha, hash);
    return dsdn_load64(hash);
}

static bool next_rule(struct dsdn_line_reader *lines, bool is_exception, struct dsdn_line *line)
{
    while (dsdn_lines_next(lines, line)) {
        const struct dsdn_line content = dsdn_line_content(*line);
        if (content.len && (*content.at == '!') == is_exception) return true;
    }
    return false;
}

/* A backup takes no longer file.  In UTF-8 it may have grown by half. */
static struct dsdn_line_reader lines_of(const struct backup_plan *plan)
{
    const char *text = plan->list_text ? plan->list_text : "";
    return dsdn_lines_of(text, strnlen(text, (size_t)2 * EXCLUSIONS_FILE_MAX));
}

static uint64_t digest_of(struct dsdn_line pattern, struct dsdn_line_reader later)
{
    struct dsdn_sha256 sha;
    dsdn_sha256_init(&sha);
    add_line(&sha, pattern);
    bool has_exceptions = memchr(later.rest.at, '!', later.rest.len) != NULL;
    for (struct dsdn_line line; has_exceptions && next_rule(&later, true, &line);) add_line(&sha, line);
    return finish(&sha);
}

void backup_patterns_each(const struct backup_plan *plan,
                          void (*each)(void *self, struct dsdn_line pattern, uint64_t digest), void *self)
{
    struct dsdn_line_reader lines = lines_of(plan);
    for (size_t i = 0; i < plan->excludes.cnt; i++) {
        const struct dsdn_line pattern = {plan->excludes.items[i], strlen(plan->excludes.items[i])};
        each(self, pattern, digest_of(pattern, dsdn_lines_of("", 0)));
    }
    for (struct dsdn_line line; next_rule(&lines, false, &line);) each(self, line, digest_of(line, lines));
}

static void chain(void *self, struct dsdn_line pattern, uint64_t digest)
{
    uint64_t *all = self;
    uint8_t hash[32];
    const uint64_t pair[] = {*all, digest};
    (void)pattern;
    dsdn_sha256(pair, sizeof pair, hash);
    *all = dsdn_load64(hash) | 1;
}

uint64_t backup_patterns_digest(const struct backup_plan *plan)
{
    uint64_t all = 0;
    backup_patterns_each(plan, chain, &all);
    return all;
}
