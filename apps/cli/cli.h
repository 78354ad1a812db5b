/* cli.h: the command line of every program of this project.  A program has a table of commands.  Either each
 * command points to its lists of options, or one table of options names the commands by bits.  Parsing, help,
 * completion for shells, suggestions for mistyped names and the options in the man pages all come from these.
 *
 * A value comes from the first of: the option, its variable of the environment, the same variable in the
 * environment file, in the program's settings, the default that the program put there.  The environment file
 * is --env-file FILE or DSDN_ENV_FILE, for commands that have CLI_ENV_FILE.
 *
 * No value is dropped in silence: an option that takes one is a list (CLI_LIST, CLI_READS), or is refused the second time. */
#ifndef DSDN_APPS_CLI_H
#define DSDN_APPS_CLI_H

#include "log/error.h"

#include <stddef.h>
#include <stdio.h>

#define CLI_ARGUMENTS_MAX 1024u  /* positional arguments */
#define CLI_ARGUMENT_MAX  65536u /* bytes of one argument */
#define CLI_LIST_MAX      8u     /* times an option that may be repeated */
#define CLI_DAYS_MAX      36500u /* of a duration */
#define CLI_LISTS_MAX     24u    /* lists of options of one command */
#define CLI_ALL           UINT64_MAX

enum cli_kind {
    CLI_FLAG,   /* bool; of a variable: 1 or true, 0 or false */
    CLI_TEXT,   /* const char *, not empty */
    CLI_LIST,   /* struct cli_list */
    CLI_NUMBER, /* uint64_t, from `least` to `most` */
    CLI_SMALL,  /* uint32_t, likewise */
    CLI_READ,   /* whatever `read` makes of it */
    CLI_READS,  /* likewise, but it may be repeated, and `read` must keep every value */
    CLI_ENV     /* the environment file; it has no field */
};

struct cli_list {
    const char *items[CLI_LIST_MAX];
    uint32_t cnt;
};

struct cli_option {
    const char *name; /* without the two dashes */
    char letter;      /* 0: none */
    enum cli_kind kind;
    const char *argument; /* what help calls the value; NULL of a flag */
    size_t offset;        /* of the field in the program's options, or CLI_OWN */
    uint64_t least, most;
    uint64_t commands;    /* bits of those that take it; unused in a command's list */
    const char *variable; /* of the environment; NULL: none */
    /* What a shell may complete: words separated by spaces, "FILE" or "DIR".  NULL: nothing. */
    const char *words;
    /* The first line is a phrase for --help, without a full stop and with the default in parentheses.  Each
     * further line is a paragraph of whole sentences for the man page.  After a change, run scripts/man. */
    const char *doc;
    bool (*read)(void *options, const char *value);
};

/* The offset of an option whose field is in the struct that its command names as `own`. */
#define CLI_OWN_BASE        (SIZE_MAX / 2 + 1)
#define CLI_OWN(own, field) (CLI_OWN_BASE + offsetof(__typeof__(own), field))

/* The option --ca-file, for the table of every program that makes HTTPS requests.  It sets SSL_CERT_FILE, which
 * each of the program's connections reads. */
bool cli_read_ca_file(void *options, const char *path);
#define CLI_CA_FILE(commands) \
    { \
        "ca-file", 0, CLI_READ, "FILE", 0, 0, 0, (commands), "DSDN_CA_FILE", "FILE", \
            "a readable PEM file with certificate authorities to trust for https:// (SSL_CERT_FILE)\n" \
            "It overrides SSL_CERT_FILE.", \
            cli_read_ca_file \
    }
/* cli_ca_file is the absolute path that the option named; NULL: it was not given. */
const char *cli_ca_file(void);

#define CLI_ENV_FILE(commands) \
    {"env-file", 0, CLI_ENV, "FILE", 0, 0, 0, (commands), "DSDN_ENV_FILE", "FILE", \
     "file with NAME=value lines for the variables of the options\n" \
     "It may also set the variables of the Celestia client. An option overrides the environment, which " \
     "overrides this file.", NULL}

struct cli_arguments {
    const char *items[CLI_ARGUMENTS_MAX];
    uint32_t cnt;
};

struct cli_command {
    const char *name; /* "": what the program does without a command; the first one */
    uint64_t bit;     /* 0: it takes all of the program's table, and its lists */
    uint32_t least, most; /* positional arguments */
    const char *usage;    /* lines separated by \n, without the program's name */
    const char *doc;      /* paragraphs of plain text */
    int (*run)(void *options, const struct cli_arguments *arguments, struct dsdn_error *error);
    const struct cli_option *options[CLI_LISTS_MAX]; /* each list ends with a NULL name */
    const struct cli_scope *scopes;                  /* instead of the program's; may be NULL */
    void *own;                                       /* holds the defaults and values of CLI_OWN options */
};

/* Options that only some forms of a command use (scope.h).  Each string is a list of words separated by spaces:
 * options with their dashes, or values of the command's first argument. */
struct cli_scope {
    uint64_t commands; /* unused in a command's scopes */
    const char *options;
    const char *only_with; /* they take effect if one of these is present; NULL: always */
    const char *not_with;  /* they take none if one of these is present; may be NULL */
};

/* Another name of a command, or with dashes of an option: {"rm", "delete"}, {"--validator-key", "--key"}. */
struct cli_alias {
    const char *alias, *name;
};

/* A line of --help: an essential option, or commands with one purpose, as in "ls, list". */
struct cli_summary {
    const char *subject;
    const char *purpose; /* NULL: the subject is a heading */
};

struct dsdn_catalogue;

struct cli {
    const char *program, *version;
    const struct dsdn_catalogue *catalogue; /* --version names its protocols; may be NULL */
    const char *about;                  /* one or two sentences */
    const char *after;                  /* behind the overview: exit statuses; may be NULL */
    const char *usage;                  /* the usual ways to call it; NULL: "COMMAND [options]" */
    const struct cli_summary *overview; /* names every command; ends with a NULL subject */
    const struct cli_command *commands; /* ends with a NULL name */
    const struct cli_option *options;   /* ends with a NULL name */
    const struct cli_scope *scopes;     /* ends with NULL options; may be NULL */
    const struct cli_alias *aliases;    /* ends with a NULL alias; may be NULL */
    /* The file with the program's settings, in the form of an environment file; it may not exist.  NULL:
     * none. */
    const char *(*settings)(const void *options);
    /* Checks what was read, and makes ready what the commands share, before one runs; may be NULL. */
    int (*prepare)(void *options, const struct cli_command *command, struct cli_arguments *arguments,
                   struct dsdn_error *error);
    /* A command that may be left out when one of its own options is given.  NULL: none. */
    const char *implied;
    /* Without --env-file, read .env.mainnet or else .env of the working directory. */
    bool finds_env_file;
    /* Whether a file that was found in the working directory, and may be somebody else's, may set a variable.  NULL: it may set all. */
    bool (*trusts_found)(const char *variable);
};

/* cli_main is main(): finds the command, reads its options into `options` (the program's struct, which holds
 * the defaults), runs it, prints its error once and returns the exit status.  It answers by itself to --help,
 * -h, --version, -V, `help [COMMAND]` and `completion bash|zsh|fish`; `help` calls what the program does
 * without a command `options`, or by the last word of its name, as in `dsdn-replay help replay`. */
int cli_main(const struct cli *cli, int argc, char **argv, void *options);
/* cli_run is cli_main without its last words: a program that tells errors in its own way prints them itself.
 * An overview that was printed because nothing was asked returns USAGE and leaves *error as it is. */
int cli_run(const struct cli *cli, int argc, char **argv, void *options, struct dsdn_error *error);

/* cli_parse is the reading alone.  *command is what was called, NULL only when *helped says that help is
 * wanted. USAGE names the argument and, for a name that does not exist, the nearest one.  Strings belong to
 * argv, the environment, or the file, which is kept.  A command behind its options moves to the front of
 * argv. */
int cli_parse(const struct cli *cli, int argc, char **argv, void *options, const struct cli_command **command,
              struct cli_arguments *arguments, bool *helped, struct dsdn_error *error);

/* For an effect that no cli_scope can tell from the command line: the name, without dashes, of one of these options that
 * was typed, as opposed to set by a variable or a file.  They have their dashes, and spaces between them.  NULL: none was. */
const char *cli_first_typed(const char *options);

/* cli_number reads decimal digits and nothing else. */
bool cli_number(const char *text, uint64_t *number);
/* cli_duration reads 0, or a number with s, m, h or d. */
bool cli_duration(const char *text, uint64_t *ms);

/* cli_suggest is the command nearest to what was typed; NULL: none is near. */
const char *cli_suggest(const struct cli *cli, const char *typed);

void cli_version(const struct cli *cli, FILE *out);
/* cli_overview is --help, which must fit a screen (tests/e2e/test_man.sh). */
void cli_overview(const struct cli *cli, FILE *out);
void cli_help(const struct cli *cli, const struct cli_command *command, FILE *out);
/* cli_man prints one line "command option" for each option of each command (`help --man`). */
void cli_man(const struct cli *cli, FILE *out);
/* cli_mdoc prints the generated part of the man page (`help --mdoc`). */
void cli_mdoc(const struct cli *cli, FILE *out);
/* cli_complete prints what makes a shell complete this program; false when there is nothing for it. */
bool cli_complete(const struct cli *cli, const char *shell, FILE *out);

#endif
