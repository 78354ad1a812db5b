/* Files of tokens, and the header that carries one. */
#include "net/server/api_token.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FIRST  "the-first-token-of-two"
#define SECOND "c2Vjb25kIG9mIHR3bw/+.~=="

static char folder[] = "/tmp/api_token.XXXXXX", path[sizeof folder + 16];
static struct api_tokens tokens;

static int load(const char *text, struct dsdn_error *error)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
    return api_tokens_load(path, &tokens, error);
}

static void only_whole_tokens_are_accepted(void **)
{
    static const char *const refused[] = {nullptr,
                                          "",
                                          "Bearer ",
                                          FIRST,
                                          "Basic " FIRST,
                                          "Bearer" FIRST,
                                          "Bearer " FIRST "s",
                                          "Bearer the-first-token-of-tw",
                                          "Bearer THE-FIRST-TOKEN-OF-TWO",
                                          "Bearer " FIRST ", Bearer " SECOND,
                                          "Bearer a-token-in-a-comment"};
    char header[API_TOKEN_HEADER_CAP];
    assert_int_equal(
        load("\xEF\xBB\xBF# a-token-in-a-comment\r\n\r\n " FIRST " # the back end\r\n" SECOND, nullptr), 0);
    assert_true(api_tokens_accept(&tokens, "Bearer " FIRST));
    assert_true(api_tokens_accept(&tokens, "bearer  " SECOND));
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_false(api_tokens_accept(&tokens, refused[i]));
    assert_int_equal(api_token_header(path, header, nullptr), 0);
    assert_string_equal(header, "Authorization: Bearer " FIRST);
}

static void refuses(const char *text, const char *reason)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    assert_int_equal(load(text, &error), DSDN_E_USAGE);
    assert_non_null(strstr(error.message, reason));
    assert_null(strstr(error.message, "secret"));
    assert_true(api_tokens_accept(&tokens, "Bearer " FIRST));
}

static void mistakes_are_named_and_not_quoted(void **)
{
    static char text[(API_TOKENS_MAX + 1) * sizeof FIRST + 1];
    assert_int_equal(load(FIRST, nullptr), 0);
    refuses("# none\n", "and has 0");
    refuses(SECOND "\nsecret-of-15-ch\n", "line 2 has a token of under 16");
    refuses("secret==========================", "under 16");
    refuses("Bearer a-secret-that-is-long-enough", "line 1 is no token");
    refuses("TOKEN=a-secret-that-is-long-enough", "line 1 is no token");
    memset(text, 'x', API_TOKEN_MAX + 1);
    refuses(text, "over 256");
    for (size_t i = 0; i <= API_TOKENS_MAX; i++) memcpy(text + i * sizeof FIRST, FIRST "\n", sizeof FIRST);
    refuses(text, "and has 257");
    assert_int_equal(load(text + sizeof FIRST, nullptr), 0);
}

static void a_new_token_is_random_and_for_its_owner(void **)
{
    char headers[2][API_TOKEN_HEADER_CAP];
    struct stat file;
    for (int i = 0; i < 2; i++) {
        (void)unlink(path);
        assert_int_equal(api_token_file_make(path, nullptr), 0);
        assert_int_equal(api_token_header(path, headers[i], nullptr), 0);
    }
    assert_int_equal(api_token_file_make(path, nullptr), DSDN_E_EXISTS);
    assert_int_equal(stat(path, &file), 0);
    assert_int_equal(file.st_mode & 0777, 0600);
    assert_int_equal(api_tokens_load(path, &tokens, nullptr), 0);
    assert_false(api_tokens_accept(&tokens, headers[0] + strlen("Authorization: ")));
    assert_true(api_tokens_accept(&tokens, headers[1] + strlen("Authorization: ")));
}

static int set_up(void **)
{
    return !mkdtemp(folder) || snprintf(path, sizeof path, "%s/tokens", folder) < 0;
}

static int tear_down(void **)
{
    return unlink(path) || rmdir(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_whole_tokens_are_accepted),
                                       cmocka_unit_test(mistakes_are_named_and_not_quoted),
                                       cmocka_unit_test(a_new_token_is_random_and_for_its_owner)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
