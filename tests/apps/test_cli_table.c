/* The command line that all programs share: options, variables, the environment file, help and completion. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "apps/cli/cli.h"
#include "tests/support/scratch.h"

#include <sys/wait.h>

struct options {
    bool quick;
    const char *url;
    struct cli_list peers;
    uint64_t port;
    int level;
};

static bool read_level(void *options, const char *value)
{
    struct options *o = options;
    o->level = strcmp(value, "low") == 0 ? 1 : strcmp(value, "high") == 0 ? 2 : 0;
    return o->level != 0;
}

static int ran;
static int run_serve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)options, (void)arguments, (void)error;
    return ran = 1, 0;
}

enum { SERVE = 1, LIST = 2 };
#define AT(field) offsetof(struct options, field)
static const struct cli_option options[] = {
    {"url", 'u', CLI_TEXT, "URL", AT(url), 0, 0, CLI_ALL, "TEST_URL", NULL, "where", NULL},
    {"port", 0, CLI_NUMBER, "PORT", AT(port), 1, 65535, SERVE, "TEST_PORT", NULL, "which port", NULL},
    {"peer", 0, CLI_LIST, "URL", AT(peers), 0, 0, SERVE, NULL, NULL, "somebody's; more than once", NULL},
    {"quick", 'q', CLI_FLAG, NULL, AT(quick), 0, 0, CLI_ALL, "TEST_QUICK", NULL, "don't wait", NULL},
    {"level", 0, CLI_READ, "LEVEL", AT(level), 0, 0, SERVE, "TEST_LEVEL", "low high",
     "low or high\nOnly the manual has this.  See --quick, `a-b` and a\\b. .env is a file.\nSo are a,... and b.", read_level},
    CLI_ENV_FILE(CLI_ALL),
    {.name = NULL}};
#undef AT
static const struct cli_command commands[] = {
    {"serve", SERVE, 0, 0, "serve [options]", "Serves.  Until it is told to stop.", .run = run_serve},
    {"list", LIST, 1, 2, "list WHAT [WHAT]\nlist new|served [WHAT]", "Lists.", .run = run_serve},
    {.name = NULL}};
static const struct cli_alias aliases[] = {{"ls", "list"}, {"--fast", "--quick"}, {"--number", "--port"}, {NULL, NULL}};
static struct cli cli = {
    .program = "some-tool", .version = "1", .about = "A tool.", .commands = commands, .options = options, .aliases = aliases};

static struct options read_as;
static struct dsdn_error error;
static const struct cli_command *command;
static struct cli_arguments arguments;
static bool helped;

/* The words of a line, separated by single spaces. */
static int read_line(const char *line)
{
    static char copy[1024];
    char *argv[32];
    int argc = 0;
    snprintf(copy, sizeof copy, "%s", line);
    for (char *word = strtok(copy, " "); word; word = strtok(NULL, " ")) argv[argc++] = word;
    argv[argc] = NULL;
    read_as = (struct options){.port = 80, .url = "default"};
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    return cli_parse(&cli, argc, argv, &read_as, &command, &arguments, &helped, &error);
}

static void refused(const char *line, const char *why)
{
    assert_int_equal(read_line(line), DSDN_E_USAGE);
    if (!strstr(error.message, why)) fail_msg("%s: \"%s\" and not \"%s\"", line, error.message, why);
}

static void aliases_are_read(void **state)
{
    (void)state;
    assert_int_equal(read_line("some-tool --fast ls a"), 0);
    assert_true(read_as.quick && command == &commands[1]);
    assert_int_equal(read_line("some-tool --number 9 serve"), 0);
    assert_int_equal(read_as.port, 9);
    refused("some-tool list a --number=9", "`some-tool list`");
    refused("some-tool serve --ls", "--ls");
    refused("some-tool fast", "fast");
}

static void options_are_read(void **state)
{
    (void)state;
    assert_int_equal(read_line("some-tool serve --port=9 -u there --peer a --peer b --level high -q"), 0);
    assert_int_equal(read_as.port, 9);
    assert_string_equal(read_as.url, "there");
    assert_int_equal(read_as.peers.cnt, 2);
    assert_true(read_as.quick && read_as.level == 2 && command == commands);
    assert_int_equal(read_line("some-tool list a -- --b"), 0);
    assert_string_equal(arguments.items[1], "--b");
    assert_int_equal(read_line("some-tool serve --help"), 0);
    assert_true(helped);
    /* options before the command */
    assert_int_equal(read_line("some-tool --port 9 -q -u serve serve --level=low"), 0);
    assert_true(command == commands && read_as.port == 9 && read_as.quick && read_as.level == 1);
    assert_string_equal(read_as.url, "serve");
    refused("some-tool --port 9", "a command is missing");
    refused("some-tool --hepl", "did you mean --help");
    refused("some-tool serv", "did you mean serve");
    refused("some-tool served", "did you mean `some-tool list served`?");
    refused("some-tool WHAT", "`some-tool --help` lists them");
    refused("some-tool serve --prot 1", "did you mean --port");
    refused("some-tool list a --port 1", "is not an option of `some-tool list`");
    refused("some-tool serve --port 0", "from 1 to 65535");
    refused("some-tool serve --port", "needs a value: PORT");
    refused("some-tool serve --quick=1", "takes no value");
    refused("some-tool serve --level middle", "expected LEVEL, low or high");
    refused("some-tool list", "too few");
    refused("some-tool list a b c", "too many");
}

static void only_lists_and_flags_may_be_repeated(void **state)
{
    (void)state;
    refused("some-tool serve --url a -u b", "--url can be given only once");
    refused("some-tool --port 1 serve --number=2", "--port can be given only once");
    refused("some-tool serve --level low --level high", "--level can be given only once");
    refused("some-tool serve --env-file a --env-file b", "--env-file can be given only once");
    assert_int_equal(read_line("some-tool serve -q -q --peer a --peer a"), 0);
    assert_int_equal(read_as.peers.cnt, 2);
}

/* Option before variable before file before default. */
static void first_source_counts(void **state)
{
    (void)state;
    struct path dir = scratch_make();
    char before[4096];
    assert_non_null(getcwd(before, sizeof before));
    assert_int_equal(chdir(dir.text), 0);
    spew_private(".env", "\xef\xbb\xbf# ours\r\nexport TEST_URL = \"from # file\" # why\r\n"
                         "TEST_PORT=7 # seven\r\nTEST_QUICK=true\r\n");
    assert_int_equal(read_line("some-tool serve"), 0);
    assert_false(read_as.quick); /* the file was not named */
    setenv("DSDN_ENV_FILE", ".env", 1);
    assert_int_equal(read_line("some-tool serve"), 0);
    assert_true(read_as.quick);
    assert_int_equal(read_line("some-tool serve --env-file /dev/null"), 0);
    assert_false(read_as.quick);
    unsetenv("DSDN_ENV_FILE");

    cli.finds_env_file = true;
    assert_int_equal(read_line("some-tool serve"), 0);
    assert_string_equal(read_as.url, "from # file");
    assert_true(read_as.quick && read_as.port == 7);
    setenv("TEST_PORT", "8", 1);
    assert_int_equal(read_line("some-tool serve"), 0);
    assert_int_equal(read_as.port, 8);
    assert_int_equal(read_line("some-tool serve --port 9"), 0);
    assert_int_equal(read_as.port, 9);
    setenv("TEST_PORT", "many", 1);
    refused("some-tool serve", "TEST_PORT expects a number");
    assert_int_equal(read_line("some-tool list a"), 0); /* not its option */
    unsetenv("TEST_PORT");

    spew_private(".env.mainnet", "TEST_URL=main\n");
    assert_int_equal(read_line("some-tool serve"), 0);
    assert_string_equal(read_as.url, "main");
    assert_int_equal(read_line("some-tool serve --env-file .env"), 0);
    assert_string_equal(read_as.url, "from # file");
    assert_int_equal(read_line("some-tool serve --env-file none"), DSDN_E_NOT_FOUND);
    spew_private(".env.mainnet", "A=1\nTEST_URL sesame\n");
    assert_int_equal(read_line("some-tool serve"), DSDN_E_MALFORMED);
    assert_non_null(strstr(error.message, "line 2"));
    assert_null(strstr(error.message, "sesame"));
    assert_int_equal(chdir(before), 0);
    scratch_remove(&dir);
}

static void lists_and_arguments_have_limits(void **state)
{
    static char name[] = "list", word[65537];
    char *argv[] = {name, name, word};
    (void)state;
#define FOUR_PEERS " --peer=a --peer=b --peer=c --peer=d"
    assert_int_equal(read_line("some-tool serve" FOUR_PEERS FOUR_PEERS), 0);
    refused("some-tool serve --peer=a" FOUR_PEERS FOUR_PEERS, "more than 8 times");
    assert_int_equal(read_line("some-tool list -h a b c"), 0);
    assert_int_equal(read_line("some-tool list -h"), 0);
    memset(word, 'a', 65535);
    assert_int_equal(cli_parse(&cli, 3, argv, &read_as, &command, &arguments, &helped, &error), 0);
    word[65535] = 'a';
    assert_int_equal(cli_parse(&cli, 3, argv, &read_as, &command, &arguments, &helped, &error), DSDN_E_USAGE);
}

static void a_file_passes_on_the_variables_of_the_celestia_client(void **state)
{
    static const char *const cases[][3] = {/* name, before, after */
                                           {"DA_AUTH_TOKEN", "", "1"},
                                           {"DA_TIMEOUT_MS", NULL, "2"},
                                           {"DA_RETRY_COUNT", "own", "own"},
                                           {"DA_RETRY_DELAY_MS", NULL, "4"}};
    const struct path dir = scratch_make(), file = sub(&dir, "env");
    (void)state;
    spew_private(file.text, "DA_AUTH_TOKEN=1\nDA_TIMEOUT_MS=2\nDA_RETRY_COUNT=3\nDA_RETRY_DELAY_MS=4\n");
    setenv("DSDN_ENV_FILE", file.text, 1);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(cases[i][1] ? setenv(cases[i][0], cases[i][1], 1) : unsetenv(cases[i][0]), 0);
    assert_int_equal(read_line("some-tool serve"), 0);
    for (size_t i = 0; i < 4; i++) assert_string_equal(getenv(cases[i][0]), cases[i][2]);
    unsetenv("DSDN_ENV_FILE");
    scratch_remove(&dir);
}

static char *printed(void (*print)(FILE *))
{
    char *text;
    size_t len;
    FILE *f = open_memstream(&text, &len);
    print(f);
    fclose(f);
    return text;
}

static void print_help(FILE *f)
{
    cli_help(&cli, commands, f);
}

static void print_bash(FILE *f)
{
    assert_true(cli_complete(&cli, "bash", f));
}

static void print_fish(FILE *f)
{
    assert_true(cli_complete(&cli, "fish", f));
}

static void tells_itself(void **state)
{
    (void)state;
    char *help = printed(print_help), *bash = printed(print_bash), *fish = printed(print_fish);
    assert_non_null(strstr(help, "usage: some-tool serve [options]\n"));
    assert_non_null(strstr(help, "      --port PORT"));
    assert_non_null(strstr(help, "[TEST_PORT]"));
    assert_non_null(strstr(fish, "-l level -x -a 'low high'"));
    assert_non_null(strstr(fish, "-d 'don'\\''t wait'"));
    assert_false(cli_complete(&cli, "csh", stdout));
    /* A real shell completes with it. */
    FILE *f = popen("bash", "w");
    assert_non_null(f);
    fprintf(f,
            "%s\n"
            "try() { COMP_WORDS=(\"$@\") COMP_CWORD=$(($# - 1)); _some_tool; echo \"${COMPREPLY[*]}\"; }\n"
            "[ \"$(try some-tool s)\" = serve ] || exit 1\n"
            "[ \"$(try some-tool serve --p)\" = '--port --peer' ] || exit 2\n"
            "[ \"$(try some-tool list --p)\" = '' ] || exit 3\n"
            "[ \"$(try some-tool serve --level h)\" = high ] || exit 4\n",
            bash);
    assert_int_equal(pclose(f), 0);
    free(help);
    free(bash);
    free(fish);
}

static int run_print(void *self, const struct cli_arguments *given, struct dsdn_error *why)
{
    (void)self, (void)given, (void)why;
    puts("lost");
    (void)fflush(stdout);
    return DSDN_OK;
}

static void output_that_was_lost_before_the_end_is_an_error(void **state)
{
    const struct cli_command printing[] = {{"", SERVE, 0, 0, "", "", .run = run_print}, {.name = NULL}};
    const struct cli printer = {.program = "printer", .commands = printing, .options = options};
    char name[] = "printer", *argv[] = {name, NULL};
    int status;
    (void)state;
    (void)fflush(NULL);
    pid_t child = fork();
    if (!child && (clearenv() || !freopen("/dev/full", "w", stdout) || !freopen("/dev/null", "w", stderr)))
        _exit(99);
    if (!child) _exit(cli_main(&printer, 1, argv, &read_as));
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(WEXITSTATUS(status), 2);
}

static const struct cli_command default_first[] = {
    {"", SERVE, 0, 1, "[FILE]", "Serves.", .run = run_serve},
    {"list", LIST, 1, 1, "list all|zoo|new", "Lists.  Slowly.", .run = run_serve},
    {"drop", 4, 1, 1, "drop new", "Drops.", .run = run_serve},
    {.name = NULL}};

/* Returns what the line prints to both streams.  The text lasts until the next call. */
static const char *output_of(const struct cli *tool, const char *line)
{
    static char text[8192];
    char copy[256], *argv[16] = {NULL};
    int argc = 0, out = dup(1), err = dup(2);
    FILE *file = tmpfile();
    assert_non_null(file);
    (void)snprintf(copy, sizeof copy, "some-tool %s", line);
    for (char *word = strtok(copy, " "); word; word = strtok(NULL, " ")) argv[argc++] = word;
    read_as = (struct options){.port = 0};
    (void)fflush(NULL);
    assert_true(dup2(fileno(file), 1) == 1 && dup2(1, 2) == 2);
    (void)cli_main(tool, argc, argv, &read_as);
    assert_true(dup2(out, 1) == 1 && dup2(err, 2) == 2 && !close(out) && !close(err));
    rewind(file);
    text[fread(text, 1, sizeof text - 1, file)] = 0;
    (void)fclose(file);
    return text;
}

static void help_and_completion_know_the_default_command(void **state)
{
    static const char *const rows[][2] = {
        {"completion bash", "    *) options='--url --port --peer --quick --level --env-file --help' ;;\n"},
        {"completion bash", "    list) options='--url --quick --env-file --help' ;;\n"},
        {"completion bash", "--url | -u) words='' ;;\n"},
        {"completion bash",
         "--peer) words='' ;;\n    --level) words='low high' ;;\n    --env-file) words='' ;;\n"},
        {"completion bash", "\"$words help list drop\""},
        {"completion zsh", "#compdef some-tool\nautoload -U +X bashcompinit && bashcompinit\n_some_tool() {"},
        {"completion zsh", "!= _some-tool ] || _bash_complete -o default -F _some_tool\n"},
        {"completion fish", "-a list -d 'Lists'\n"},
        {"completion fish", "some-tool -l url -s u -x -d 'where'\n"},
        {"completion fish", "-n 'not __fish_seen_subcommand_from list drop' -l port -x -d"},
        {"completion fish", "-l quick -s q -d"},
        {"completion fish", "-l env-file -rF -d"},
        {"completion bash x", "too many arguments"},
        {"help", "A tool.\n\nusage: some-tool [FILE]\n\nOthers:\n  list, drop  Manage\n  --url       Where\n\n"
                 "Run `some-tool help options`"},
        {"help options", "--port PORT"},
        {"help -h", "--version"},
        {"-h", "Run `some-tool help COMMAND`"},
        {"x -h", "\nServes.\n"},
        {"help tool", "\nServes.\n"},
        {"list -h", "Alias: some-tool ls\n"},
        {"help --man", "tool url\ntool port\ntool number\ntool peer\n"},
        {"help --man", "list url\nlist quick\nlist fast\nlist env-file\n"},
        {"help options", " low or high [TEST_LEVEL]\n"},
        {"completion fish", "-d 'low or high'\n"},
        {"help --mdoc", ".Ss Options of all commands\n.Bl -tag -width Ds\n.It Fl u , Fl -url Ar URL Pq Ev TEST_URL\nwhere.\n"},
        {"help --mdoc", ".Ss Options without a command\n.Bl -tag -width Ds\n"
                        ".It Fl -port , Fl -number Ar PORT Pq Ev TEST_PORT\nWhich port.\n.br\nRange: 1 to 65535.\n"},
        {"help --mdoc", "\nlow or high.\nOnly the manual has this.\nSee \\fB\\-\\-quick\\fR, \\fBa\\-b\\fR and a\\eb.\n"
                        "\\&.env is a file.\n.Pp\nSo are a,... and b.\n"},
        {"help a b", "too many arguments"},
        {"help all", "`some-tool list all`"},
        {"help zoo", "`some-tool list zoo`"},
        {"help new", "--help` lists them"},
        {"quick x", "did you mean --quick?"},
        {"--nonsense", "`some-tool help options` lists them"},
        {"drop new --nonsense", "`some-tool drop --help` lists them"},
        {"list all --port 1", "--port is not an option of `some-tool list`"},
    };
    struct cli tool = cli;
    (void)state;
    tool.finds_env_file = false;
    assert_non_null(
        strstr(output_of(&tool, "completion fish"), "-n '__fish_seen_subcommand_from serve' -l port"));
    assert_non_null(strstr(output_of(&tool, ""), "COMMAND [options]\n\nRun `some-tool help COMMAND`"));
    assert_non_null(strstr(output_of(&tool, "-h"), "COMMAND [options]\n\nRun `some-tool help COMMAND`"));
    tool.commands = default_first;
    tool.usage = "[FILE]";
    tool.overview = (const struct cli_summary[]){
        {"Others", NULL}, {"list, drop", "Manage"}, {"--url", "Where"}, {NULL, NULL}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *text = output_of(&tool, rows[i][0]);
        if (!strstr(text, rows[i][1])) fail_msg("`%s` lacks \"%s\":\n%s", rows[i][0], rows[i][1], text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_are_read),
        cmocka_unit_test(only_lists_and_flags_may_be_repeated),
        cmocka_unit_test(aliases_are_read),
        cmocka_unit_test(lists_and_arguments_have_limits),
        cmocka_unit_test(a_file_passes_on_the_variables_of_the_celestia_client),
        cmocka_unit_test(first_source_counts),
        cmocka_unit_test(tells_itself),
        cmocka_unit_test(output_that_was_lost_before_the_end_is_an_error),
        cmocka_unit_test(help_and_completion_know_the_default_command)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
