#include "products/storage/patterns/rules.h"

#include "log/array.h"
#include "log/typed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SHOWN_MAX = 70, MESSAGE_CAP = 320 };

/* ---- parsing ---- */

static const char *describe(const struct rules *rules, const struct rule *rule, char out[MESSAGE_CAP])
{
    int len = rule->text.len < SHOWN_MAX ? (int)rule->text.len : SHOWN_MAX;
    size_t path_len = rules->path ? strlen(rules->path) : 0,
           cut = path_len > SHOWN_MAX ? path_len - SHOWN_MAX : 0;
    if (rules->path)
        (void)snprintf(out, MESSAGE_CAP, "%s%s, line %u, '%.*s'", cut ? "..." : "", rules->path + cut,
                       rule->line, len, rule->text.at);
    else
        (void)snprintf(out, MESSAGE_CAP, "--exclude '%.*s'", len, rule->text.at);
    out[dsdn_shown(out, strlen(out))] = 0;
    return out;
}

static int add(struct rules *rules, struct rule rule, struct pattern_context context,
               struct dsdn_error *error)
{
    char where[MESSAGE_CAP];
    struct dsdn_error why = DSDN_ERROR_INIT;
    if ((rules->path && rules->cnt == RULES_MAX) || rules->glob_cnt > RULES_GLOBS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "%s: there are too many patterns",
                         describe(rules, &rule, where));
    if (!ARRAY_ROOM(rules->items, rules->cnt, rules->cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a pattern");
    context.is_exception = rule.kind != RULE_EXCLUDES;
    int rc = pattern_parse(
        &rule.pattern,
        (struct dsdn_line){rule.text.at + context.is_exception, rule.text.len - context.is_exception},
        &context, &why);
    rules->items[rules->cnt++] = rule;
    rules->has_exceptions |= context.is_exception;
    if (rules->path) rules->glob_cnt += rule.pattern.cnt;
    return rc ? dsdn_fail(error, rc, "%s: %s", describe(rules, &rule, where), why.message) : DSDN_OK;
}

int rules_add_options(struct rules *rules, const char *const *patterns, size_t cnt,
                      const struct pattern_context *context, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < cnt && !rc; i++) {
        const struct dsdn_line text = {patterns[i], strlen(patterns[i])};
        rc = add(rules, (struct rule){.text = text}, *context, error);
        if (!rc && *text.at == '!')
            rc = add(rules, (struct rule){.text = text, .kind = RULE_MISPLACED_EXCEPTION}, *context, error);
    }
    return rc;
}

int rules_read(struct rules *rules, const char *path, const struct pattern_context *context,
               struct dsdn_error *error)
{
    if (!(rules->path = strdup(path))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a path");
    int rc = dsdn_lines_read(path, EXCLUSIONS_FILE_MAX, &rules->text, error);
    if (rc) return rc;
    struct dsdn_line_reader lines = dsdn_lines_of(rules->text, strlen(rules->text));
    for (struct dsdn_line line; !rc && dsdn_lines_next(&lines, &line);) {
        struct dsdn_line content = dsdn_line_content(line);
        if (!content.len) continue;
        if (!context->in_file && strncmp(content.at, "+ ", 2) == 0)
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "%.200s, line %u: write an exception as !NAME, after the lines that it overrides", path,
                lines.number);
        bool includes = *content.at == '!';
        if (includes) line = (struct dsdn_line){content.at, line.len - (size_t)(content.at - line.at)};
        rc = add(rules,
                 (struct rule){
                     .text = line, .line = lines.number, .kind = includes ? RULE_INCLUDES : RULE_EXCLUDES},
                 *context, error);
    }
    return rc;
}

void rules_free(struct rules *rules)
{
    for (size_t i = 0; i < rules->cnt; i++) pattern_free(&rules->items[i].pattern);
    free(rules->items);
    free(rules->path);
    free(rules->text);
}

/* ---- matching ---- */

static void keep_first_example(char example[RULES_EXAMPLE_CAP], struct glob_path path)
{
    if (*example) return;
    for (size_t i = 0, len = 0; i < path.cnt && len < RULES_EXAMPLE_CAP; i++)
        len += (size_t)snprintf(example + len, RULES_EXAMPLE_CAP - len, "%s%s", i ? "/" : "",
                                path.names[i].text);
    example[dsdn_shown(example, strlen(example))] = 0;
}

void rules_drop_matching(struct rules *rules, struct glob_path path)
{
    for (size_t i = 0; i < rules->cnt; i++) {
        struct pattern *pattern = &rules->items[i].pattern;
        if (!pattern_match(pattern, path)) continue;
        pattern_free(pattern);
        *pattern = (struct pattern){.cnt = 0};
    }
}

void rules_apply(struct rules *rules, struct glob_path path, bool *excluded)
{
    for (size_t i = 0; i < rules->cnt; i++) {
        struct rule *rule = &rules->items[i];
        unsigned reading = pattern_match(&rule->pattern, path);
        if (!reading) continue;
        rule->matched |= reading;
        if (reading == PATTERN_REWRITTEN) keep_first_example(rule->rewritten, path);
        if (rule->kind != RULE_MISPLACED_EXCEPTION)
            *excluded = rule->kind == RULE_EXCLUDES;
        else if (*excluded)
            keep_first_example(rule->missed, path);
    }
}

static bool is_named_by_a_rule(const struct rules *rules, struct glob_path path)
{
    for (size_t i = 0; i < rules->cnt; i++)
        if (pattern_match(&rules->items[i].pattern, path)) return true;
    return false;
}

void rules_note_kept(struct rules *rules, struct glob_path path)
{
    for (size_t i = 0; i < rules->cnt; i++) {
        struct rule *rule = &rules->items[i];
        if (rule->kind != RULE_EXCLUDES || (*rule->missed && !rule->miss_is_harmless)) continue;
        if (!pattern_is_near(&rule->pattern, path)) continue;
        if (is_named_by_a_rule(rules, path)) return; /* an exception keeps it on purpose */
        rule->miss_is_harmless = false;
        *rule->missed = 0;
        keep_first_example(rule->missed, path);
    }
}

bool rules_excuse_misses(struct rules *rules)
{
    bool any = false;
    for (size_t i = 0; i < rules->cnt; i++) {
        rules->items[i].miss_is_harmless = true;
        any |= *rules->items[i].missed != 0;
    }
    return any;
}

/* ---- checking ---- */

enum doubt { DOUBT_NONE, DOUBT_WARNS, DOUBT_STOPS };

static enum doubt doubt_exception(const struct rule *rule, char why[MESSAGE_CAP])
{
    if (rule->kind == RULE_INCLUDES) {
        (void)snprintf(
            why, MESSAGE_CAP,
            "has no effect, because a folder above it is left out; exclude FOLDER/* instead of FOLDER");
        return !rule->matched && rule->pattern.names_a_file ? DOUBT_WARNS : DOUBT_NONE;
    }
    if (rule[-1].matched) return DOUBT_NONE; /* a name does begin with ! */
    (void)snprintf(why, MESSAGE_CAP,
                   "does not bring back %s, because exceptions work only in a file (--exclude-from)",
                   *rule->missed ? rule->missed : "any file");
    return DOUBT_WARNS;
}

/* Such as sh: or re:, also behind the "- " of a file of Borg's patterns. */
static bool has_borg_style(struct dsdn_line text)
{
    static const char *const styles[] = {"sh:", "re:", "fm:", "pp:", "pf:"};
    size_t skip = strspn(text.at, "- \t\"'");
    for (size_t i = 0; skip < text.len && i < sizeof styles / sizeof *styles; i++)
        if (strncmp(text.at + skip, styles[i], strlen(styles[i])) == 0) return true;
    return false;
}

static enum doubt doubt_exclusion(const struct rules *rules, const struct rule *rule,
                                  const struct exclusion_options *o, char why[MESSAGE_CAP])
{
    bool has_effect = rule->matched || rule->pattern.names_a_file, is_risky = o->publishes || o->deletes;
    if (*rule->missed && !has_effect) {
        (void)snprintf(why, MESSAGE_CAP, "matches nothing, but resembles %s%s", rule->missed,
                       o->publishes ? ", which would be published"
                       : o->deletes ? ", which is not protected from deletion"
                                    : "");
        return is_risky && !rule->miss_is_harmless ? DOUBT_STOPS : DOUBT_WARNS;
    }
    if (!has_effect && has_borg_style(rule->text)) {
        (void)snprintf(why, MESSAGE_CAP, "matches nothing, because Borg's prefixes are not understood; write it as in .gitignore");
        return o->publishes ? DOUBT_STOPS : DOUBT_WARNS;
    }
    if (*rule->missed && is_risky)
        (void)snprintf(why, MESSAGE_CAP, "does not match the similar %s", rule->missed);
    else if (rule->matched == (PATTERN_EXACT | PATTERN_REWRITTEN) &&
             !memmem(rule->text.at, rule->text.len, "**", 2))
        (void)snprintf(why, MESSAGE_CAP, "also leaves out %s", rule->rewritten);
    else if (!has_effect && is_risky && !rules->path)
        (void)snprintf(why, MESSAGE_CAP, "matches nothing");
    else
        return DOUBT_NONE;
    return DOUBT_WARNS;
}

int rules_check(const struct rules *rules, const struct exclusion_options *o, bool force,
                struct dsdn_error *error)
{
    for (size_t i = 0; i < rules->cnt; i++) {
        const struct rule *rule = &rules->items[i];
        char where[MESSAGE_CAP], why[MESSAGE_CAP];
        enum doubt doubt =
            rule->kind == RULE_EXCLUDES ? doubt_exclusion(rules, rule, o, why) : doubt_exception(rule, why);
        if (doubt == DOUBT_STOPS && !force)
            return dsdn_fail(error, DSDN_E_USAGE, "%s %s; correct or remove the pattern, or use --force",
                             describe(rules, rule, where), why);
        if (doubt && o->warn) o->warn(o->self, describe(rules, rule, where), why);
    }
    return DSDN_OK;
}
