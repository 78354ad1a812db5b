/* The gateway's lists of denied files and of host names.  A file with a mistake leaves the previous list in force. */
#include "tests/support/scratch.h"

#include "products/network/gateway/denied.h"
#include "products/network/gateway/site_hosts.h"

#define ZEROS "00000000000000000000000000000000000000000000000000000000000000"
#define ONE   "01" ZEROS
#define TWO   "02" ZEROS

static struct path dir, file;
static struct dsdn_error why;

static int begin(void **state)
{
    (void)state;
    dir = scratch_make();
    file = sub(&dir, "list");
    return 0;
}

static int end(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return 0;
}

/* Each version has a time of its own. */
static const char *with(const char *text)
{
    static time_t seconds;
    spew_private(file.text, text);
    assert_int_equal(utimensat(AT_FDCWD, file.text, (struct timespec[2]){[1].tv_sec = ++seconds}, 0), 0);
    why = (struct dsdn_error)DSDN_ERROR_INIT;
    return file.text;
}

static void denied_files(void **state)
{
    static const char *const wrong[] = {"\n" ZEROS, "\n" ONE "0", "\n" ONE " laws", "\n" ONE " " TWO};
    struct denied d = {.list = NULL};
    bool news;
    (void)state;
    assert_int_equal(denied_read(&d, with("\xef\xbb\xbf# blocked\r\n\r\n" TWO "\tlaw\r\n " ONE " # spam"), &news, &why), DSDN_OK);
    assert_true(news);
    assert_true(denied_read(&d, file.text, &news, &why) == DSDN_OK && !news);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_int_equal(denied_read(&d, with(wrong[i]), &news, &why), DSDN_E_USAGE);
        assert_true(!news && strstr(why.message, "line 2,"));
    }
    assert_false(unlink(file.text));
    assert_int_not_equal(denied_read(&d, file.text, &news, NULL), DSDN_OK);
    assert_true(d.cnt == 2 && d.list[0].name[0] == 1 && !d.list[0].law && d.list[1].name[0] == 2 && d.list[1].law);
    assert_true(denied_read(&d, with(""), &news, &why) == DSDN_OK && news && !d.cnt);
    free(d.list);
}

static void a_name_that_is_listed_twice_keeps_the_word_law(void **state)
{
    static const char *const lists[] = {ONE " law\n" TWO "\n" ONE, TWO "\n" ONE "\n" ONE " law\n" ONE "\n" TWO};
    struct denied d = {.list = NULL};
    bool news;
    (void)state;
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        assert_int_equal(denied_read(&d, with(lists[i]), &news, &why), DSDN_OK);
        assert_true(d.cnt == 2 && d.list[0].name[0] == 1 && d.list[0].law && d.list[1].name[0] == 2 && !d.list[1].law);
    }
    free(d.list);
}

static void a_remark_may_follow_the_word_law_but_no_name(void **state)
{
    struct denied d = {.list = NULL};
    bool news;
    (void)state;
    assert_int_equal(denied_read(&d, with(ONE " law " TWO), &news, &why), DSDN_E_USAGE);
    assert_int_equal(denied_read(&d, with(ONE " law court order 7"), &news, &why), DSDN_OK);
    assert_true(d.cnt == 1 && d.list[0].law);
    assert_int_equal(denied_read(&d, with(ONE " law\t# order 7\n" TWO " # law"), &news, &why), DSDN_OK);
    assert_true(d.cnt == 2 && d.list[0].law && !d.list[1].law);
    free(d.list);
}

static void host_names(void **state)
{
    static const char *const wrong[] = {"c.test", "c.test " ZEROS, "c.test:80 " ONE, "c.test " ONE " more", "c.test " ONE "\nd.test " ONE "\nC.test " TWO};
    struct site_hosts hosts = {.list = NULL};
    (void)state;
    assert_null(site_hosts_find(&hosts, "a.test"));
    assert_int_equal(site_hosts_read(&hosts, with("# sites\r\nB.Test " TWO " # shop\r\n\r\na.test\t" ONE), &why), DSDN_OK);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) assert_int_equal(site_hosts_read(&hosts, with(wrong[i]), &why), DSDN_E_USAGE);
    assert_int_equal(site_hosts_find(&hosts, "a.test")->key[0], 1);
    assert_int_equal(site_hosts_find(&hosts, "b.test")->key[0], 2);
    assert_true(!site_hosts_find(&hosts, "c.test") && !site_hosts_find(&hosts, "www.a.test"));
    assert_int_equal(site_hosts_read(&hosts, with("b.test " ONE "\n"), &why), DSDN_OK);
    assert_true(!site_hosts_find(&hosts, "a.test") && site_hosts_find(&hosts, "b.test")->key[0] == 1);
    site_hosts_free(&hosts);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(denied_files, begin, end),
        cmocka_unit_test_setup_teardown(a_name_that_is_listed_twice_keeps_the_word_law, begin, end),
        cmocka_unit_test_setup_teardown(a_remark_may_follow_the_word_law_but_no_name, begin, end),
        cmocka_unit_test_setup_teardown(host_names, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
