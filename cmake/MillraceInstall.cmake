# The files of an installed broker. The Debian package, the tarball and the container image all take them from
#   cmake --install build/release --component server --prefix DIR
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME server)

install(TARGETS millrace DESTINATION bin)
# The C++ library of the target system may be older than the compiler's. It is not linked statically, because Debian's C++ libraries
# would then load a second one into the process.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} ${gcc_option} -print-file-name=libstdc++.so OUTPUT_VARIABLE cxx_library
  OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
file(REAL_PATH ${cxx_library} cxx_library)
install(FILES ${cxx_library} DESTINATION lib/millrace RENAME libstdc++.so.6)
install(FILES packaging/libstdc++.copyright DESTINATION share/doc/millrace)
set_target_properties(millrace PROPERTIES INSTALL_RPATH "$ORIGIN/../lib/millrace" BUILD_WITH_INSTALL_RPATH ON)
install(FILES config/millrace.service config/millrace@.service DESTINATION lib/systemd/system)
install(FILES config/millrace.sysusers DESTINATION lib/sysusers.d RENAME millrace.conf)
install(FILES config/millrace.tmpfiles DESTINATION lib/tmpfiles.d RENAME millrace.conf)
install(FILES packaging/millrace.properties DESTINATION share/millrace)
install(DIRECTORY config/ DESTINATION share/doc/millrace/examples REGEX "/millrace@?\\.(service|sysusers|tmpfiles)$" EXCLUDE)
install(DIRECTORY docs/ DESTINATION share/doc/millrace)
install(FILES include/millrace/sql_function.h include/millrace/connect_plugin.h DESTINATION include/millrace)
install(FILES LICENSE DESTINATION share/doc/millrace)
# Header-only libraries are compiled into the program, so their licences come with it.
foreach(package libasio-dev libcli11-dev nlohmann-json3-dev)
  install(FILES /usr/share/doc/${package}/copyright DESTINATION share/doc/millrace/third-party RENAME ${package} OPTIONAL)
endforeach()
install(FILES src/platform/console/web/vendor/licences.txt DESTINATION share/doc/millrace RENAME console-libraries.txt)

# The program writes its manual pages and completion scripts from the definition of its command line.
install(CODE [[
  set(share "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/share")
  set(millrace env -i "$<TARGET_FILE:millrace>")  # variables would change the defaults that the pages show
  file(MAKE_DIRECTORY "${share}/man/man1")
  execute_process(COMMAND ${millrace} manual "${share}/man/man1" COMMAND_ERROR_IS_FATAL ANY)
  foreach(script bash-completion/completions/millrace zsh/vendor-completions/_millrace
                 fish/vendor_completions.d/millrace.fish)
    string(REGEX MATCH "^[a-z]+" shell ${script})
    execute_process(COMMAND ${millrace} completion ${shell} OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
    file(WRITE "${share}/${script}" "${text}")
  endforeach()
]])
