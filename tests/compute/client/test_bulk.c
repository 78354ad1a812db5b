/* link: dsdn_images */
/* The layers of large folders, made by the real mkfs.erofs. */
#include "tests/support/builder_rig.h"

#include "products/compute/client/images/bulk.h"
#include "tests/support/skip.h"

#include <errno.h>

static int add_entry(void *tree, const FTSENT *entry, const char *name)
{
    return entry->fts_info == FTS_F && bulk_tree_add(tree, name + 1, entry->fts_path, &why) ? EIO : 0;
}

static struct bulk_tree tree_of(const char *source, const char *target)
{
    struct bulk_tree tree = {.target = target};
    assert_int_equal(tree_walk(source, add_entry, &tree, &why), DSDN_OK);
    return tree;
}

static void expect_bulk(const char *expected)
{
    struct bulk_tree tree = tree_of("p", "/in");
    char names[256] = "";
    bulk_tree_divide(&tree);
    for (size_t i = 0; i < tree.cnt; i++)
        if (bulk_tree_has_bulk(&tree, tree.files[i].name))
            (void)snprintf(names + strlen(names), sizeof names - strlen(names), "%s ", tree.files[i].name);
    assert_string_equal(names, expected);
    bulk_tree_free(&tree);
}

static void code_has_no_say_in_the_bulk(void **state)
{
    (void)state;
    SHELL("mkdir -p p/d; truncate -s 200K p/table; echo {} >p/config.json; touch p/main.py");
    expect_bulk("");
    SHELL("truncate -s 2M p/main.py p/d/tool.js");
    expect_bulk("");
    SHELL("truncate -s 1M p/d/model");
    expect_bulk("d/model table ");
    SHELL("cd p; truncate -s 60K 1 2 3 4 5");
    expect_bulk("1 2 3 4 5 config.json d/model table ");
}

/* The rest is in ./rest. */
static void place(const char *source, const char *target, struct local_image *image)
{
    if (build_needs(WORDS("mkfs.erofs", "fsck.erofs"), NULL)) skip_without("erofs-utils");
    struct bulk_tree tree = tree_of(source, target);
    SHELL("rm -rf rest; mkdir rest");
    if (bulk_place(&builder, &tree, image, "rest", &why)) fail_msg("%s", why.message);
    bulk_tree_free(&tree);
}

static struct local_layer layer_of_p(void)
{
    struct local_image image = {.layer_cnt = 1, .base_layer_cnt = 1};
    place("p", "/in", &image);
    assert_int_equal(image.layer_cnt, 2);
    return image.layers[1];
}

static void a_layer_changes_only_with_its_files(void **state)
{
    (void)state;
    SHELL("mkdir p; seq 90000 >p/model; echo 1 >p/main.py");
    const struct local_layer first = layer_of_p();
    SHELL("[ \"$(ls rest)\" = main.py ]; echo 2 >>p/main.py; touch p/notes");
    assert_string_equal(layer_of_p().path, first.path);
    SHELL("[ $(ls dsdn/images/recipes | wc -l) = 1 ]; cp p/model copy; mv copy p/model");
    assert_string_equal(layer_of_p().path, first.path);
    SHELL("touch -r p/model time; printf 7 | dd of=p/model conv=notrunc status=none; touch -r time p/model");
    assert_string_not_equal(layer_of_p().path, first.path);
}

static void some_files_stay_out_of_layers(void **state)
{
    struct local_image image = {.layer_cnt = 1, .base_layer_cnt = 1};
    (void)state;
    SHELL("mkdir -p p/lib; seq 90000 >p/lib/model");
    place("p", "/", &image);
    SHELL("cmp p/lib/model rest/lib/model");
    place("p", "/in", NULL);
    SHELL("cmp p/lib/model rest/lib/model");
    assert_int_equal(image.layer_cnt, 1);

    SHELL("seq 200000 >p/vendored.py");
    place("p", "/in", &image);
    SHELL("rmdir rest");
    assert_true(image.layer_cnt == 3 && !image.layers[1].is_code && image.layers[2].is_code);
}

static void a_folder_beyond_a_layer_is_sent_to_a_bucket(void **state)
{
    struct bulk_tree tree = {.target = "/in"};
    (void)state;
    SHELL("truncate -s 5G huge");
    assert_int_equal(bulk_tree_add(&tree, "huge", "huge", &why), DSDN_E_TOO_LARGE);
    assert_non_null(strstr(why.message, "--dir dsdn://"));
    bulk_tree_free(&tree);
}

static void merged_layers_show_what_their_overlay_would(void **state)
{
    struct local_image image = {
        .layer_cnt = 2, .base_layer_cnt = 1, .layers = {{.size = 1}, {.is_code = true}}};
    (void)state;
    SHELL("mkdir -p a/d a/e b/d b/f; for f in a/d/1 a/d/2 a/e/3 a/f b/d/2 b/e b/f/4; do"
          "  { echo $f; seq 20000; } >$f; done; chmod +x b/e");
    place("a", "/in", &image);
    place("b", "/in", &image);
    assert_true(image.layer_cnt == 4 && image.layers[3].is_code);
    if (system("unshare -Ur true")) skip_without("namespaces"); /* NOLINT(cert-env33-c) */
    if (local_image_fit(&builder, &image, 2, &why)) fail_msg("%s", why.message);
    assert_true(image.layer_cnt == 3 && image.layers[0].size == 1 && image.layers[2].is_code);
    assert_int_equal(symlink(image.layers[1].path, "merged"), 0);
    SHELL("fsck.erofs --extract=out merged; cp a/d/1 b/d; diff -r b out/in; [ -x out/in/e ]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(code_has_no_say_in_the_bulk),
        TEST(a_layer_changes_only_with_its_files),
        TEST(some_files_stay_out_of_layers),
        TEST(a_folder_beyond_a_layer_is_sent_to_a_bucket),
        TEST(merged_layers_show_what_their_overlay_would),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
