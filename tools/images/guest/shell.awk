# Used with json.awk or yaml.awk: each value becomes the assignment of a shell variable, named after its path
# with "_" for every character that a name cannot have: -v prefix=c turns write_files[0].path into
# c_write_files_0_path='...'.
function out(path, v) {
    gsub(/[^A-Za-z0-9_]/, "_", path)
    gsub(/\047/, "\047\"\047\"\047", v) # no backslash: the awk of BusyBox 1.37 drops it
    print prefix "_" path "=\047" v "\047"
}
