# For each mutants.cmake, which runs as: cmake -DFROM=src/CORE -DTO=DIRECTORY -P mutants.cmake
#
# Copies the sources of a core and gives each rule a switch there: while `mutant` has the number of
# the rule, the text given here replaces the expression (between @ and @ where it needs words around it to be found).
# The product has no trace of it. A rule that is not found where this looks for it ends the build.
#
# The core's assertions are checked only while no rule is broken. So each mutant still proves that the simulator's own
# checks, which see all machines, notice it.
set(number 0)
set(names "\"none\"")

function(without file text instead)
    if(NOT text MATCHES "@")
        set(text "@${text}@")
    endif()
    string(REGEX MATCH "^([^@]*)@([^@]*)@([^@]*)$" all "${text}")
    set(before "${CMAKE_MATCH_1}")
    set(rule "${CMAKE_MATCH_2}")
    set(behind "${CMAKE_MATCH_3}")
    if(NOT DEFINED ${file})
        file(READ ${FROM}/${file} ${file})
    endif()
    string(FIND "${${file}}" "${before}${rule}${behind}" first)
    string(FIND "${${file}}" "${before}${rule}${behind}" last REVERSE)
    if(first EQUAL -1 OR NOT first EQUAL last)
        message(FATAL_ERROR "${file} must have this once, or mutants.cmake change with it: ${before}${rule}${behind}")
    endif()
    string(REPLACE "${before}${rule}${behind}" "${before}(${when} ? (${instead}) : (${rule}))${behind}" changed "${${file}}")
    set(${file} "${changed}" PARENT_SCOPE)
    set(files ${files} ${file} PARENT_SCOPE)
endfunction()

macro(mutant name)
    math(EXPR number "${number} + 1")
    set(when "mutant == ${number}")
    string(APPEND names ", \"${name}\"")
endmacro()

function(write_mutants)
    list(REMOVE_DUPLICATES files)
    set(head [[
#include "lib/base/assert.h"
#include "mutants.h"
#undef PPN_ASSERT
#define PPN_ASSERT(rule) (mutant != 0 || (rule) ? (void)0 : ppn_assert_failed(#rule, __FILE__, __LINE__))
]])
    foreach(file ${files})
        file(WRITE ${TO}/${file} "${head}${${file}}")
    endforeach()
    file(WRITE ${TO}/mutants.h "#pragma once\n\nextern int mutant; /* 0: none */\n#define MUTANT_NAMES ${names}\n")
endfunction()
