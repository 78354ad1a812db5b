/* link: dsdn_compute --wrap=dlopen --wrap=dlsym --wrap=dlerror */
/* The OpenCL kernel with a fake driver: the choice of a device, and failures. */
#include "products/compute/runtimes/matrix/matrix.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"
#include "tests/support/uninstrumented.h"

#include <dlfcn.h>

#pragma GCC diagnostic ignored "-Wunused-parameter"

enum { GPU = 4, PLATFORMS = 16 };

static uint64_t devices[PLATFORMS]; /* the type of each platform's only device */
static void *chosen;
static int objects;

static int32_t step(void)
{
    return call_fails("step", NULL);
}

static void *create(int32_t *status)
{
    if ((*status = step())) return NULL;
    objects++;
    return &objects;
}

static int32_t Release(void *object)
{
    assert_non_null(object);
    objects--;
    return 0;
}

static int32_t GetPlatformIDs(uint32_t cap, void **platforms, uint32_t *cnt)
{
    assert_int_equal(cap, PLATFORMS);
    for (uint32_t i = 0; i < cap; i++) platforms[i] = &devices[i];
    *cnt = PLATFORMS + 1; /* how many exist */
    return call_fails("platforms", NULL);
}

static int32_t GetDeviceIDs(void *platform, uint64_t type, uint32_t cap, void **device, uint32_t *cnt)
{
    *device = platform;
    return *(uint64_t *)platform & type ? 0 : -1;
}

static void *CreateContext(const intptr_t *properties, uint32_t cnt, void **device, void (*notify)(void),
                           void *self, int32_t *status)
{
    chosen = *device;
    return create(status);
}

#define CREATES(name, ...)                                                                                   \
    static void *name(__VA_ARGS__, int32_t *status)                                                          \
    {                                                                                                        \
        return create(status);                                                                               \
    }
#define STEP(name, ...)                                                                                      \
    static int32_t name(__VA_ARGS__)                                                                         \
    {                                                                                                        \
        return step();                                                                                       \
    }

CREATES(CreateCommandQueue, void *a, void *b, uint64_t c)
CREATES(CreateProgramWithSource, void *a, uint32_t b, const char **c, const size_t *d)
CREATES(CreateKernel, void *a, const char *b)
CREATES(CreateBuffer, void *a, uint64_t b, size_t c, void *d)
STEP(GetDeviceInfo, void *a, uint32_t b, size_t c, void *d, size_t *e)
STEP(BuildProgram, void *a, uint32_t b, void **c, const char *d, void (*e)(void), void *f)
STEP(SetKernelArg, void *a, uint32_t b, size_t c, const void *d)
STEP(EnqueueNDRangeKernel, void *a, void *b, uint32_t c, const size_t *d, const size_t *e, const size_t *f,
     uint32_t g, void **h, void **i)
STEP(EnqueueReadBuffer, void *a, void *b, uint32_t c, size_t d, size_t e, void *f, uint32_t g, void **h,
     void **i)

INSTEAD(void *, dlopen, (const char *name, int flags))
{
    return call_fails("dlopen", NULL) ? NULL : devices;
}

INSTEAD(UNINSTRUMENTED char *, dlerror, (void))
{
    static char text[] = "missing";
    return text;
}

INSTEAD(UNINSTRUMENTED void *, dlsym, (void *library, const char *name))
{
    if (library != devices) return __real_dlsym(library, name);
#define ENTRY(f)                                                                                             \
    {                                                                                                        \
        "cl" #f,                                                                                             \
        {                                                                                                    \
            (void (*)(void))(f)                                                                              \
        }                                                                                                    \
    }
    static const struct {
        const char *prefix;
        union {
            void (*function)(void);
            void *address;
        } as;
    } entries[] = {ENTRY(Release),       ENTRY(GetPlatformIDs),       ENTRY(GetDeviceIDs),
                   ENTRY(CreateContext), ENTRY(CreateCommandQueue),   ENTRY(CreateProgramWithSource),
                   ENTRY(CreateKernel),  ENTRY(CreateBuffer),         ENTRY(BuildProgram),
                   ENTRY(SetKernelArg),  ENTRY(EnqueueNDRangeKernel), ENTRY(EnqueueReadBuffer),
                   ENTRY(GetDeviceInfo)};
    for (size_t i = 0; i < sizeof entries / sizeof *entries; i++)
        if (strstr(name, entries[i].prefix) && !call_fails("dlsym", NULL)) return entries[i].as.address;
    return NULL;
}

static int multiply(void)
{
    uint8_t one = 1, c[4];
    int rc = dsdn_product_compute(&(struct dsdn_product){1, 1, 1, {&one, 1}, {&one, 1}}, DSDN_KERNEL_OPENCL,
                                  c, NULL);
    assert_int_equal(objects, 0);
    return rc;
}

static void a_gpu_is_preferred_to_other_devices(void **state)
{
    (void)state;
    memset(devices, 0, sizeof devices);
    assert_int_equal(multiply(), DSDN_E_NOT_FOUND);
    devices[0] = 2;
    assert_true(multiply() == DSDN_OK && chosen == &devices[0]);
    devices[PLATFORMS - 1] = GPU;
    assert_true(multiply() == DSDN_OK && chosen == &devices[PLATFORMS - 1]);
}

static void every_failure_is_reported_and_releases_all_objects(void **state)
{
    (void)state;
    devices[0] = GPU;
    for (unsigned n = 1;; n++) {
        fail_call(n, DSDN_E_IO);
        int rc = multiply();
        if (!call_failed()) break;
        assert_int_equal(rc, strcmp(failed_name, "step") == 0 ? DSDN_E_IO : DSDN_E_NOT_FOUND);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_gpu_is_preferred_to_other_devices),
                                       cmocka_unit_test(every_failure_is_reported_and_releases_all_objects)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
