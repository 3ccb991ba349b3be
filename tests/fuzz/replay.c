// SPDX-License-Identifier: ISC
/* Runs a fuzz target on the files that are named, without libFuzzer. So the seeds are tested with
 * the objects of the preset asan, and need no second build by clang. */

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

// NOLINTNEXTLINE(readability-identifier-naming)
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The buffer has the exact size, so that the sanitizer sees a read past its end. */
static int replay(const char *path)
{
    struct stat about;
    if (stat(path, &about) != 0)
        return -1;
    size_t size = (size_t)about.st_size;
    uint8_t *data = malloc(size);
    FILE *file = fopen(path, "rb");
    int result = file != NULL && fread(data, 1, size, file) == size ? 0 : -1;
    if (file != NULL)
        (void)fclose(file);
    if (result == 0)
        (void)LLVMFuzzerTestOneInput(data, size);
    free(data);
    return result;
}

int main(int count, char **paths)
{
    for (int i = 1; i < count; i++) {
        printf("%s\n", paths[i]);
        (void)fflush(stdout);
        if (replay(paths[i]) != 0) {
            perror(paths[i]);
            return 1;
        }
    }
    return 0;
}
