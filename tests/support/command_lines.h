/* command_lines.h: runs a program's own main in a child process, once for each line of a table.  The test
 * replaces the library functions that do the work with ones that print their arguments.  It defines OPTIONS
 * as the program's struct of options, and has __wrap_main instead of main.  Static functions only. */
#ifndef DSDN_TESTS_COMMAND_LINES_H
#define DSDN_TESTS_COMMAND_LINES_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "apps/cli/rows.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"

#include <ctype.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <time.h>

int __real_main(int argc, char **argv);
int __wrap_main(void);

/* ---- for replaced functions ---- */

#define TRACE(format, ...) ((void)fprintf(stderr, format "\n", __VA_ARGS__))

static inline const char *or_dash(const char *text)
{
    return text ? text : "-";
}

/* A number that the line has set as a variable, or 0. */
static inline uint32_t scripted(const char *name)
{
    const char *text = getenv(name);
    return text ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

/* The error that the line has named as FAILS, or OK. */
static inline int scripted_result(struct dsdn_error *error)
{
    const char *name = getenv("FAILS");
    return name ? dsdn_fail(error, dsdn_error_find(name), "scripted failure") : DSDN_OK;
}

#define REPLACED(name, options_type)                                                                         \
    INSTEAD(int, name, (options_type * o, ERROR))                                                            \
    {                                                                                                        \
        (void)o;                                                                                             \
        TRACE("%s", #name);                                                                                  \
        return scripted_result(why);                                                                         \
    }

/* ---- options ---- */

struct field {
    const char *option; /* "NAME[ -LETTER][ VARIABLE]"; NULL: no option is read directly into it */
    const char *name;
    size_t offset, size;
    enum cli_kind kind;
    uint64_t least, most;
};

#define MEMBER_OF(f) (((OPTIONS *)0)->f)
#define KIND_OF(f)                                                                                           \
    _Generic(MEMBER_OF(f), bool: CLI_FLAG, const char *: CLI_TEXT, struct cli_list: CLI_LIST, uint64_t: CLI_NUMBER, default: CLI_SMALL)
/* clang-format off */
#define RANGE(option, f, least, most) {option, #f, offsetof(OPTIONS, f), sizeof MEMBER_OF(f), KIND_OF(f), least, most}
#define OWN(option, kind, least, most) {option, NULL, CLI_OWN_BASE, 0, kind, least, most}
#define PARSED(text) {.option = (text), .kind = CLI_READ}
/* clang-format on */
#define PLAIN(option, f) RANGE(option, f, 0, 0)
#define DERIVED(f)       PLAIN(NULL, f)

static struct {
    const struct field *fields, *fields_end;
    bool compares;
    void (*before)(void);                    /* runs in the child, after the line's variables are set */
    const char *(*expand)(const char *word); /* may replace an argument */
} program;

static inline bool describes(const struct field *f, const struct cli_option *o)
{
    char text[128];
    const char letter[] = {' ', '-', o->letter, 0};
    (void)snprintf(text, sizeof text, "%s%s%s%s", o->name, o->letter ? letter : "", o->variable ? " " : "",
                   o->variable ? o->variable : "");
    return f->option && !strcmp(f->option, text) && f->kind == (o->kind == CLI_ENV || o->kind == CLI_READS ? CLI_READ : o->kind) &&
           f->offset == (o->offset < CLI_OWN_BASE ? o->offset : CLI_OWN_BASE) && f->least == o->least &&
           f->most == o->most;
}

static inline void compare_within(const struct cli *cli, const struct cli_command *command)
{
    const struct cli_rows rows = cli_rows_of(cli, command);
    CLI_EACH(o, rows) {
        bool is_own = o->offset >= CLI_OWN_BASE;
        if (is_own && !command->own) TRACE("mismatch: %s has no place for --%s", command->name, o->name);
        CLI_EACH(other, rows)
            if (other != o && (!strcmp(other->name, o->name) || (o->letter && other->letter == o->letter) ||
                               (is_own && other->offset == o->offset)))
                TRACE("mismatch: --%s hides --%s", other->name, o->name);
    }
}

static inline void compare_options(const struct cli *cli)
{
    const struct cli_rows all = cli_rows_all(cli);
    for (const struct cli_command *c = cli->commands; c->name; c++) compare_within(cli, c);
    CLI_EACH(o, all) {
        const struct field *f = program.fields;
        while (f < program.fields_end && !describes(f, o)) f++;
        if (f == program.fields_end) TRACE("mismatch: the test has no such --%s", o->name);
    }
    for (const struct field *f = program.fields; f < program.fields_end; f++) {
        bool found = !f->option;
        CLI_EACH(o, all) found |= describes(f, o);
        if (!found) TRACE("mismatch: the program has no such --%s", f->option);
    }
    TRACE("%s", "compared");
}

static inline void print_fields(const uint8_t *options)
{
    for (const struct field *f = program.fields; f < program.fields_end; f++) {
        union {
            uint64_t number;
            const char *text;
        } value = {.number = 0};
        if (!f->name || f->kind == CLI_LIST) continue;
        memcpy(&value, options + f->offset, f->size);
        if (f->kind == CLI_TEXT)
            printf(" .%s=%.100s ", f->name, or_dash(value.text));
        else
            printf(" .%s=%" PRIu64 " ", f->name, value.number);
    }
}

/* The fields are read after the command has returned, so none may point into its stack. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "detect_stack_use_after_return=1";
}

static bool prints_fields;

static inline int inspect(const struct cli *cli, const void *options, int result)
{
    if (program.compares) compare_options(cli);
    if (prints_fields) print_fields(options);
    program.compares = prints_fields = false;
    return result;
}

INSTEAD(int, cli_main, (const struct cli *cli, int argc, char **argv, void *options))
{
    return inspect(cli, options, __real_cli_main(cli, argc, argv, options));
}

INSTEAD(int, cli_run, (const struct cli *cli, int argc, char **argv, void *options, ERROR))
{
    return inspect(cli, options, __real_cli_run(cli, argc, argv, options, why));
}

/* The real one would take most of the time. */
int __wrap_dsdn_sign_self_test(ERROR);
int __wrap_dsdn_sign_self_test(ERROR)
{
    return scripted("BAD_SIGNER") ? dsdn_fail(why, DSDN_E_SIGNATURE, "self-test") : DSDN_OK;
}

/* ---- command lines ---- */

struct command_line {
    /* Words with single spaces.  Leading NAME=VALUE words are the environment; "x{3}" stands for "xxx". */
    const char *words;
    int status;
    /* Phrases of standard output and standard error, separated by |.  "!phrase" must be absent, and
     * ".field=value" is a member of the options after the run. */
    const char *phrases;
};

static inline void repeat_characters(const char *from, char *to)
{
    for (; *from; from++) {
        char *end;
        if (*from != '{' || !isdigit((unsigned char)from[1])) {
            *to++ = *from;
            continue;
        }
        for (unsigned long n = strtoul(from + 1, &end, 10); n > 1; n--, to++) *to = to[-1];
        from = end;
    }
    *to = 0;
}

static inline void run_child(const struct command_line *line, const char *dir, int output)
{
    static const int signals[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGHUP, SIGINT, SIGTERM};
    static char text[1 << 14], name[] = "program", *argv[300] = {name};
    int argc = 1;
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++) (void)signal(signals[i], SIG_DFL);
    if (chdir(dir) || clearenv() || setenv("HOME", ".", 1) || setenv("CMOCKA_TEST_ABORT", "1", 1) ||
        dup2(output, 1) < 0 || dup2(output, 2) < 0 || !freopen("/dev/null", "r", stdin))
        abort();
    repeat_characters(line->words, text);
    for (char *word = strtok(text, " "); word; word = strtok(NULL, " ")) {
        if (argc == 1 && isupper((unsigned char)*word) && strchr(word, '='))
            (void)putenv(word);
        else
            argv[argc++] = program.expand ? strdup(program.expand(word)) : word;
    }
    if (scripted("FULL") && !freopen("/dev/full", "w", stdout)) abort();
    prints_fields = *line->phrases == '.' || strstr(line->phrases, "|.");
    if (program.before) program.before();
    int status = __real_main(argc, argv);
    (void)fflush(stdout);
    _exit(status);
}

/* A phrase does not begin or end within a word or a number. */
static inline bool has_phrase(const char *text, const char *phrase)
{
    size_t len = strlen(phrase);
    for (const char *at = text; (at = strstr(at, phrase)); at++)
        if ((at == text || !isalnum((unsigned char)at[-1])) &&
            !(isalnum((unsigned char)at[len - 1]) && isalnum((unsigned char)at[len])))
            return true;
    return false;
}

static inline bool line_holds(const struct command_line *line, const char *dir)
{
    static char output[1 << 16], phrases[1 << 12];
    int ends[2], status;
    size_t len = 0;
    assert_int_equal(pipe(ends), 0);
    assert_true(getrandom(output, 64, 0) > 0); /* or each child would draw the same numbers */
    (void)fflush(NULL);
    pid_t child = fork();
    assert_true(child >= 0);
    if (!child) close(ends[0]), run_child(line, dir, ends[1]);
    close(ends[1]);
    for (ssize_t got; (got = read(ends[0], output + len, sizeof output - 1 - len)) > 0;) len += (size_t)got;
    output[len] = 0;
    close(ends[0]);
    assert_int_equal(waitpid(child, &status, 0), child);
    status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    const char *wrong = status == line->status ? NULL : "another status";
    repeat_characters(line->phrases, phrases);
    for (const char *p = strtok(phrases, "|"); p && !wrong; p = strtok(NULL, "|"))
        if (has_phrase(output, p + (*p == '!')) == (*p == '!')) wrong = p;
    if (wrong) TRACE("`%s` has status %d; expected %s\n%s", line->words, status, wrong, output);
    return !wrong;
}

/* dir NULL: a new one. */
#define RUN_LINES(lines, dir) run_lines((lines), sizeof(lines) / sizeof *(lines), (dir))
static inline void run_lines(const struct command_line *lines, size_t cnt, const char *dir)
{
    const struct path own = scratch_make();
    size_t failures = 0;
    for (size_t i = 0; i < cnt; i++) failures += !line_holds(&lines[i], dir ? dir : own.text);
    scratch_remove(&own);
    assert_int_equal(failures, 0);
}

static inline void options_have_their_fields_limits_and_variables(void **unused)
{
    (void)unused;
    program.compares = true;
    bool holds = line_holds(&(struct command_line){"--version", 0, "compared|!mismatch"}, "/");
    program.compares = false;
    assert_true(holds);
}

#define USE_FIELDS(all) (program.fields = (all), program.fields_end = (all) + sizeof(all) / sizeof *(all))

/* The whole test of a program with one table of lines. */
#define COMMAND_LINES_MAIN(fields, lines)                                                                    \
    static void command_lines_have_their_effect(void **unused)                                               \
    {                                                                                                        \
        (void)unused;                                                                                        \
        RUN_LINES(lines, NULL);                                                                              \
    }                                                                                                        \
    int __wrap_main(void)                                                                                    \
    {                                                                                                        \
        const struct CMUnitTest tests[] = {cmocka_unit_test(options_have_their_fields_limits_and_variables), \
                                           cmocka_unit_test(command_lines_have_their_effect)};               \
        USE_FIELDS(fields);                                                                                  \
        return cmocka_run_group_tests(tests, NULL, NULL);                                                    \
    }

#endif
