/* link: dsdn_deploy */
/* The images around a language model and a private module.  Scripts stand in for mkfs.erofs, the converter
 * and llama.cpp. */
#include "tests/support/builder_rig.h"

#include "products/compute/client/catalog/wrap.h"
#include "products/compute/client/deploy/model.h"
#include "products/compute/client/images/model.h"

enum { WEIGHTS_MB = 2 };

static int find_base(void *self, const char *name, struct local_image *base, struct dsdn_error *error)
{
    (void)error;
    assert_string_equal(name, self);
    base->layers[base->layer_cnt++].size = DSDN_LAYER_BLOCK;
    return DSDN_OK;
}

/* A layer is its one file, with a superblock in the padding. */
static void install_tools(void)
{
    char path[PATH_MAX];
    append("mkfs.erofs", "#!/bin/sh -e\ncat $(find root -type f) >layer\ntruncate -s 1024 layer\n"
                         "printf '\\342\\341\\365\\340________\\014' >>layer\ntruncate -s 2M layer\n");
    append("python3",
           "#!/bin/sh\n[ $1 = -m ] || { cat \"$3/weights\" >\"$4\"; echo >>\"$3.conversions\"; }\n");
    append("llama-server", "#!/bin/sh\nprintf '[%s]' \"$@\" >arguments\n");
    SHELL("chmod +x mkfs.erofs python3 llama-server; mkdir -p p/m; echo GGUF1 >p/m/weights");
    (void)snprintf(path, sizeof path, "%s:/usr/bin:/bin", folder);
    assert_int_equal(setenv("PATH", path, 1), 0);
    builder.self = "llama";
    builder.find_base = find_base;
}

static uint64_t hash_of(const char *model, int expected)
{
    struct local_image image;
    if (local_image_of_model(&builder, "p", model, &image, &why) != expected)
        fail_msg("%s: %s", model, why.message);
    const uint64_t hash = dsdn_load64(image.layers[1].hash);
    if (!expected) {
        assert_true(image.defaults.mode == DSDN_IMAGE_PREFERS_FAST && image.defaults.nodes == 1);
        assert_int_equal(image.defaults.memory_mb, 512 + 2 * WEIGHTS_MB);
    }
    local_image_free(&image);
    return hash;
}

static void a_folder_is_converted_again_only_after_a_change(void **unused)
{
    (void)unused;
    install_tools();
    const uint64_t first = hash_of("m", DSDN_OK);
    assert_int_equal(hash_of("./m", DSDN_OK), first);
    assert_int_equal(hash_of("m/weights", DSDN_OK), first);
    append("p/m/weights", "tuned");
    assert_int_not_equal(hash_of("m", DSDN_OK), first);
    SHELL("[ $(wc -l <p/m.conversions) = 2 ]");
}

static void a_wrong_path_is_not_taken_for_a_name_on_the_hub(void **unused)
{
    (void)unused;
    install_tools();
    for (const char *const *name = WORDS("", "absent", "./absent", "~/absent"); *name; name++)
        (void)hash_of(*name, DSDN_E_NOT_FOUND);
    append("p/model.safetensors", "other bytes");
    (void)hash_of("model.safetensors", DSDN_E_FORMAT);
}

static void a_part_of_a_model_is_refused(void **unused)
{
    /* Three keys: a list of strings, a number of 32 bits, and the number of parts. */
    char file[] = "GGUF\3\0\0\0" "\0\0\0\0\0\0\0\0" "\3\0\0\0\0\0\0\0"
                  "\1\0\0\0\0\0\0\0t" "\11\0\0\0" "\10\0\0\0" "\1\0\0\0\0\0\0\0" "\13\0\0\0\0\0\0\0split.count"
                  "\1\0\0\0\0\0\0\0n" "\4\0\0\0" "\7\0\0\0"
                  "\13\0\0\0\0\0\0\0split.count" "\2\0\0\0" "?";
    (void)unused;
    install_tools();
    for (char parts = 0; parts <= 2; parts++) {
        FILE *model = fopen("p/part.gguf", "w");
        file[sizeof file - 2] = parts;
        assert_true(model && fwrite(file, sizeof file, 1, model) == 1 && fclose(model) == 0);
        (void)hash_of("part.gguf", parts < 2 ? DSDN_OK : DSDN_E_FORMAT);
    }
    assert_non_null(strstr(why.message, "one of 2 parts"));
}

static void the_server_hides_requests_and_its_name_stays_text(void **unused)
{
    struct local_image image;
    struct server_needs needs;
    (void)unused;
    install_tools();
    append("p/a $b", "GGUF");
    assert_int_equal(model_server(&builder, "p", "./a $b", &image, &needs, &why), 0);
    assert_int_equal(needs.memory_mb, 512 + 2 * WEIGHTS_MB);
    const struct build_step server = {.failure = "the server",
                                      .process = {.arguments = (const char *const *)image.command.items,
                                                  .environment = WORDS("PORT=81"),
                                                  .folder = "."}};
    assert_int_equal(build_run(&builder, &server, &why), 0);
    SHELL(
        "for part in '[--alias][a $b]' '[--port][81]' '[--no-slots]'; do grep -qF \"$part\" arguments; done");
    local_image_free(&image);
}

static void a_private_module_keeps_its_input_its_store_and_its_limits(void **unused)
{
    static const char module[] =
        "\0asm\1\0\0\0\1\5\1\x60\0\1\x7f\3\2\1\0\5\3\1\0\1\7\14\1\10dsdn_run\0\0\12\6\1\4\0\x41\0\x0b";
    const struct dsdn_run_options asked = {.struct_size = sizeof asked,
                                           .program_bytes = module,
                                           .program_len = sizeof module - 1,
                                           .input_bytes = "input",
                                           .input_len = 5,
                                           .store_bytes = "kept",
                                           .store_len = 4,
                                           .steps = 1234,
                                           .seconds = 7,
                                           .nodes = 3,
                                           .max_fee = 99};
    struct wrapped_program w;
    (void)unused;
    install_tools();
    struct image_source source = {.builder = builder};
    source.builder.self = "wasi";
    if (wrapped_program_open(&w, &source, &asked, &why)) fail_msg("%s", why.message);
    assert_true(w.options.max_fee == asked.max_fee && w.options.seconds == asked.seconds &&
                w.options.nodes == asked.nodes);
    assert_string_equal(w.image.command.items[2], "1234");
    assert_memory_equal(w.options.input_bytes, "input", 5);
    assert_non_null(memmem(w.options.store_bytes, w.options.store_len, "kept", 4));
    wrapped_program_close(&w);
    image_source_close(&source);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_folder_is_converted_again_only_after_a_change),
        TEST(a_wrong_path_is_not_taken_for_a_name_on_the_hub),
        TEST(a_part_of_a_model_is_refused),
        TEST(the_server_hides_requests_and_its_name_stays_text),
        TEST(a_private_module_keeps_its_input_its_store_and_its_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
